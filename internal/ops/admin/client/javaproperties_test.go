package client

import (
	"maps"
	"testing"
)

func TestJavaPropertiesComeFromEveryVariableOfTheJVM(t *testing.T) {
	t.Setenv("JAVA_TOOL_OPTIONS", "-Da=tool -Db=tool")
	t.Setenv("JDK_JAVA_OPTIONS", "-Db=jdk -Dc=jdk")
	t.Setenv("KAFKA_OPTS", "-Dc=$HOME -Dd=kafka")
	t.Setenv("_JAVA_OPTIONS", "-Dd=last")
	if got, want := Host().Properties, map[string]string{"a": "tool", "b": "jdk", "c": "$HOME", "d": "last"}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
