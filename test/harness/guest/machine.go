package guest

import (
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"
)

// timeout limits a boot, a command or a shutdown, in the host's time.
const timeout = 15 * time.Minute

const kernelOptions = "root=/dev/vda rw console=ttyS0 quiet panic=-1 no_timer_check mitigations=off " +
	"apparmor=0 selinux=0 init_on_alloc=0 cryptomgr.notests systemd.ssh_auto=no"

const emulatorOptions = `-accel tcg -icount shift=0 -smp 1 -m 3G -nodefaults -nic none -display none -no-reboot
	-kernel kernel -initrd initrd -serial file:console -device virtio-rng
	-drive file=root.img,format=raw,if=virtio,cache=unsafe
	-drive file=files.img,format=raw,if=virtio,cache=unsafe
	-drive file=spare.img,format=raw,if=virtio,cache=unsafe
	-device virtio-serial -chardev socket,id=port,path=port -device virtserialport,chardev=port,name=control`

// Machine is one guest. Its disks last until the test ends.
type Machine struct {
	dir      string
	emulator *exec.Cmd // nil while the machine is off
	port     net.Conn
	client   *ssh.Client
}

// New returns a machine that is off. It has a copy of the folder files in /srv, and a blank disk /dev/vdc.
func New(t *testing.T, files string) *Machine {
	t.Helper()
	m := &Machine{dir: t.TempDir()}
	RunOnHost(t, m.dir, `cp --sparse=always "$1"/{root.img,kernel,initrd,key,host.pub} .
		mke2fs -q -t ext4 -d "$2" files.img 2G
		truncate -s 4G spare.img`, Disk(t), files)
	t.Cleanup(func() { m.CutPower(t) })
	return m
}

// Boot starts the machine unless it is on, and returns when commands can run.
func (m *Machine) Boot(t *testing.T) {
	t.Helper()
	if m.emulator != nil {
		return
	}
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: filepath.Join(m.dir, "port")})
	check(t, err)
	defer func() { check(t, listener.Close()) }()

	cmd := exec.Command("qemu-system-x86_64", append(strings.Fields(emulatorOptions), "-append", kernelOptions)...)
	cmd.Dir = m.dir
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	check(t, cmd.Start())
	m.emulator = cmd
	defer func() {
		if m.client == nil {
			m.CutPower(t)
			t.Logf("the guest did not boot; its console:\n%s", m.readFile(t, "console"))
		}
	}()

	check(t, listener.SetDeadline(time.Now().Add(time.Minute)))
	m.port, err = listener.Accept()
	check(t, err)
	m.logIn(t)
}

func (m *Machine) logIn(t *testing.T) {
	t.Helper()
	key, err := ssh.ParsePrivateKey(m.readFile(t, "key"))
	check(t, err)
	hostKey, _, _, _, err := ssh.ParseAuthorizedKey(m.readFile(t, "host.pub"))
	check(t, err)
	check(t, m.port.SetDeadline(time.Now().Add(timeout)))
	conn, channels, requests, err := ssh.NewClientConn(m.port, "guest", &ssh.ClientConfig{
		User:              "root",
		Auth:              []ssh.AuthMethod{ssh.PublicKeys(key)},
		HostKeyCallback:   ssh.FixedHostKey(hostKey),
		HostKeyAlgorithms: []string{hostKey.Type()},
	})
	check(t, err)
	m.client = ssh.NewClient(conn, channels, requests)
}

func (m *Machine) readFile(t *testing.T, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(m.dir, name))
	check(t, err)
	return data
}

func (m *Machine) newSession(t *testing.T) *ssh.Session {
	t.Helper()
	check(t, m.port.SetDeadline(time.Now().Add(timeout)))
	session, err := m.client.NewSession()
	check(t, err)
	return session
}

// Run runs a Bash command as root, and returns its output. The test ends if it fails.
func (m *Machine) Run(t *testing.T, command string) string {
	t.Helper()
	began := time.Now()
	out, err := m.newSession(t).CombinedOutput(command)
	if err != nil && time.Since(began) >= timeout {
		t.Fatalf("%s: timed out after %v; the emulator needs most of a core\n%s", command, timeout, out)
	}
	if err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
	return strings.TrimSpace(string(out))
}

// Start starts a Bash command as root. Its standard output ends with the command or with the machine.
func (m *Machine) Start(t *testing.T, command string) io.Reader {
	t.Helper()
	session := m.newSession(t)
	out, err := session.StdoutPipe()
	check(t, err)
	check(t, session.Start(command))
	return out
}

// PowerOff shuts the machine down cleanly.
func (m *Machine) PowerOff(t *testing.T) {
	t.Helper()
	m.Start(t, "systemctl poweroff")
	process := m.emulator.Process
	timer := time.AfterFunc(timeout, func() {
		t.Error(errors.Join(errors.New("the guest did not shut down"), process.Kill()))
	})
	defer timer.Stop()
	check(t, m.awaitEnd())
}

// CutPower ends the machine at once. It loses its page cache, but keeps whatever reached a disk, flushed or not.
func (m *Machine) CutPower(t *testing.T) {
	t.Helper()
	if m.emulator == nil {
		return
	}
	check(t, m.emulator.Process.Kill())
	err := m.awaitEnd()
	if _, killed := errors.AsType[*exec.ExitError](err); !killed {
		t.Errorf("the emulator had already ended: %v", err)
	}
}

// awaitEnd leaves the port to the SSH client, which reads the last output and then closes it.
func (m *Machine) awaitEnd() error {
	err := m.emulator.Wait()
	m.emulator = nil
	m.client = nil
	return err
}
