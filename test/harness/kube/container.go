package kube

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"syscall"

	"weir/internal/common/base/escape"
	"weir/test/harness/testnode"
)

var (
	variablePattern = regexp.MustCompile(`\$\$|\$\([^)]*\)`)
	mapFieldPattern = regexp.MustCompile(`^metadata\.(labels|annotations)\['(.+)'\]$`)
)

func (w *worker) hostname() string { return cmp.Or(w.spec.Hostname, w.meta.Name) }

// createSandbox makes the pod's network and its root folder.
func (w *worker) createSandbox() error {
	domain, names := w.meta.Namespace+".svc.cluster.local", w.hostname()
	if w.spec.Subdomain != "" {
		names = fmt.Sprintf("%s.%s.%s %[1]s", w.hostname(), w.spec.Subdomain, domain)
	}
	hosts := fmt.Sprintf("127.0.0.1 localhost\n%s %s", w.ip, names)
	resolver := fmt.Sprintf("nameserver %s\nsearch %s svc.cluster.local cluster.local\noptions ndots:5", testnode.DNSAddress, domain)
	return testnode.RunShell(`ip netns add $1
		ip link add $1 up type veth peer name eth0 netns $1
		ip route add $2 dev $1 src $3
		ip -n $1 address add $2 dev eth0
		ip -n $1 link set lo up
		ip -n $1 link set eth0 up
		ip -n $1 route add default via $3 dev eth0 onlink
		umask 022
		mkdir -p "$4"
		cd "$4"
		mkdir -p etc dev proc usr/bin
		touch dev/null usr/bin/weir
		echo "$5" > etc/hosts
		echo "$6" > etc/resolv.conf`, w.link, w.ip, HostIP, w.dir+"/root", hosts, resolver)
}

func (w *worker) removeSandbox() error {
	return testnode.RunShell("ip link delete $1; ip netns delete $1", w.link)
}

func (w *worker) resolveEnv() error {
	w.env = map[string]string{"PATH": "/usr/bin", "HOSTNAME": w.hostname(), "KUBERNETES_SERVICE_HOST": HostIP, "KUBERNETES_SERVICE_PORT": apiPort}
	for _, variable := range w.container.Env {
		var err error
		switch from := variable.ValueFrom; {
		case from.FieldRef != nil:
			w.env[variable.Name], err = w.readField(*from.FieldRef)
		case from.SecretKeyRef != nil:
			var data files
			if data, err = w.readSecret(from.SecretKeyRef.Name); err == nil {
				w.env[variable.Name], err = data.get(from.SecretKeyRef.Key)
			}
		default:
			w.env[variable.Name] = w.expand(variable.Value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// expand replaces $(NAME) and $$ by the kubelet's rules.
func (w *worker) expand(text string) string {
	return variablePattern.ReplaceAllStringFunc(text, func(match string) string {
		if match == "$$" {
			return "$"
		}
		if value, ok := w.env[match[2:len(match)-1]]; ok {
			return value
		}
		return match
	})
}

func (w *worker) readField(ref fieldRef) (string, error) {
	if m := mapFieldPattern.FindStringSubmatch(ref.FieldPath); m != nil {
		if m[1] == "labels" {
			return w.meta.Labels[m[2]], nil
		}
		return w.meta.Annotations[m[2]], nil
	}
	fields := map[string]string{"metadata.name": w.meta.Name, "metadata.namespace": w.meta.Namespace, "status.hostIP": HostIP, "status.podIP": w.ip}
	if value, ok := fields[ref.FieldPath]; ok {
		return value, nil
	}
	return "", fmt.Errorf("the stand-in for the kubelet lacks the field %s", ref.FieldPath)
}

// command returns a process with the container's network, files, user and environment.
func (w *worker) command(ctx context.Context, args []string) *exec.Cmd {
	root, user := w.dir+"/root", w.spec.SecurityContext
	modes := map[bool]string{true: "ro", false: "rw"}
	script := []string{
		"umask 022",
		quote("hostname", w.hostname()),
		quote("mount", "--bind", root, root),
		quote("mount", "--bind", "/dev/null", root+"/dev/null"),
		quote("mount", "--bind", "-o", "ro", w.cluster.images[w.container.Image], root+"/usr/bin/weir"),
		quote("mount", "-t", "proc", "proc", root+"/proc"),
	}
	if args[0] == "sleep" {
		// The real images have this command, so the host's takes its place.
		script = append(script, "cp --parents /usr/bin/sleep $(ldd /usr/bin/sleep | grep -o '/[^ ]*') "+quote(root))
	}
	for _, m := range w.container.VolumeMounts {
		script = append(script, quote("mount", "--bind", "-o", "X-mount.mkdir,"+modes[m.ReadOnly], w.folders[m.Name], root+m.MountPath))
	}
	var env []string
	for name, value := range w.env {
		env = append(env, name+"="+value)
	}
	// A change of user clears Pdeathsig. So process 1 is timeout, which stays root and passes SIGTERM and the exit code on.
	script = append(script,
		quote("mount", "-o", "remount,bind,"+modes[w.container.SecurityContext.ReadOnlyRootFilesystem], root),
		fmt.Sprintf(`exec timeout --foreground 0 env -i %s "$(command -v chroot)" --userspec=+%d:+%d --groups=+%d %s %s`,
			quote(env...), user.RunAsUser, user.RunAsGroup, cmp.Or(user.FSGroup, user.RunAsGroup), quote(root), quote(args...)))
	cmd := exec.CommandContext(ctx, "nsenter", "--net=/run/netns/"+w.link, "unshare", "--mount", "--uts", "sh", "-ec", strings.Join(script, "\n"))
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID, Pdeathsig: syscall.SIGKILL}
	return cmd
}

// quote returns words as the shell needs them.
func quote(words ...string) string {
	var quoted []string
	for _, word := range words {
		quoted = append(quoted, escape.ShellWord(word))
	}
	return strings.Join(quoted, " ")
}
