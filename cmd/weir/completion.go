package main

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"weir/internal/ops/cli"
)

// completionCommand prints what a shell needs to complete commands, flags, names and files: for weir, and for its tools by the names
// that they have in Apache Kafka.
func completionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "completion bash|zsh|fish",
		Short: "Completion with the Tab key, for weir and for kafka-topics.sh and so on",
		Example: `  source <(weir completion bash)        # now; for always: in ~/.bashrc
  source <(weir completion zsh)         # now; for always: in ~/.zshrc
  weir completion fish | source         # now; for always: > ~/.config/fish/completions/weir.fish`,
		Args:      cobra.MatchAll(oneArg, cobra.OnlyValidArgs),
		ValidArgs: []string{"bash", "zsh", "fish"},
		RunE:      func(cmd *cobra.Command, args []string) error { return complete(cmd.OutOrStdout(), cmd.Root(), args[0]) },
	}
}

// complete prints cobra's script, which asks the program itself, and binds it to the tools' names too: they answer alike.
func complete(w io.Writer, root *cobra.Command, shell string) error {
	var err error
	bind := ""
	switch shell {
	case "bash":
		err, bind = root.GenBashCompletionV2(w, true), "complete -o default -F __start_weir %s\n"
		if err == nil {
			_, err = io.WriteString(w, bareBash)
		}
	case "zsh":
		if _, err := io.WriteString(w, bareZsh); err != nil {
			return err
		}
		err, bind = root.GenZshCompletion(w), "compdef _weir %s\n"
	case "fish":
		err, bind = root.GenFishCompletion(w, true), "complete -c %s -n '__weir_clear_perform_completion_once_result'\n"+
			"complete -k -c %[1]s -n '__weir_requires_order_preservation && __weir_prepare_completions' -f -a '$__weir_comp_results'\n"+
			"complete -c %[1]s -n 'not __weir_requires_order_preservation && __weir_prepare_completions' -f -a '$__weir_comp_results'\n"
	}
	if err != nil {
		return err
	}
	for _, c := range tools() {
		for _, name := range []string{cli.ProgramName(c.Name), cli.ProgramName(c.Name) + ".sh"} {
			if _, err := fmt.Fprintf(w, bind, name); err != nil {
				return err
			}
		}
	}
	return nil
}

// bareBash stands in for the one function that cobra's script needs of the package bash-completion, where that is missing.
const bareBash = `if ! declare -F _get_comp_words_by_ref >/dev/null; then
    _get_comp_words_by_ref() {
        local i
        words=("${COMP_WORDS[0]}") cword=0
        for ((i = 1; i <= COMP_CWORD; i++)); do # bash has split host:port and key=value
            [[ ${COMP_WORDS[i]} == [:=] || -n ${COMP_WORDS[i]} && ${COMP_WORDS[i-1]} == [:=] ]] || ((++cword))
            words[cword]+=${COMP_WORDS[i]}
        done
        cur=${words[cword]} prev=${words[cword-1]}
    }
fi
`

// bareZsh starts zsh's completion system where nothing has yet. The first line must stay the first, for a file in fpath.
const bareZsh = `#compdef weir
(( $+functions[compdef] )) || { autoload -Uz compinit && compinit; }
`
