"""Plays a scene with a program, and prints what both sides see.

Usage: scenes.py SCENE [WRAPPER...]
"""

import contextlib
import os
import pty
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path

SCENE, *WRAPPER = sys.argv[1:]
PYTHON = [sys.executable, "-S", "-u", "-c"]
MARK = signal.SIGRTMAX

# Prints the signals that it has got, after each MARK. `phi beat` keeps their order.
COUNTER = """
import os, signal, sys
signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
if "setsid" in sys.argv and os.getsid(0) != os.getpid(): os.setsid()
print("ready")
got = []
while True:
    number = signal.sigwaitinfo(signal.valid_signals()).si_signo
    if number == signal.SIGRTMAX:
        print(got + sorted(map(int, signal.sigpending())))
        got = []
    else:
        got.append(number)
"""


@contextlib.contextmanager
def running(*words, before=(), **options):
    options = {"stdin": subprocess.PIPE, "start_new_session": True, **options}
    command = [*before, *WRAPPER, *words]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, **options) as it:
        try:
            yield it
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(it.pid, signal.SIGKILL)


def stop_control_group(it):
    for pid in family(it.pid):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGTERM)


def counted(it):
    it.send_signal(MARK)
    return it.stdout.readline().strip()


def family(pid):
    """Returns a process and its descendants, which is what its control group would hold."""
    found = [pid]
    for stat in Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            if int(stat.read_bytes().rsplit(b") ")[-1].split()[1]) == pid:
                found += family(int(stat.parent.name))
    return found


def inheritance():
    def prepare():
        signal.signal(signal.SIGHUP, signal.SIG_IGN)
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
        os.umask(0o27)

    with running("cat", "/proc/self/status", preexec_fn=prepare) as it:
        status = dict(line.split(":", 1) for line in it.stdout)
    for key, word in [("SigIgn", "ignored"), ("SigBlk", "blocked")]:
        for number in range(1, 32):
            if int(status[key], 16) >> (number - 1) & 1:
                print(signal.Signals(number).name, word)
    print("umask", status["Umask"].strip())
    for words in [["env"], ["ls", "/proc/self/fd"], ["printf", "%s|", "", "--", "--help", "a b"]]:
        with running(*words) as it:
            print(sorted(it.stdout))
    with running("sh", "-c", "read line; echo $line; exec >&-; read line") as it:
        print("input", file=it.stdin, flush=True)
        print("the output ends while it runs:", it.stdout.read(), it.poll())


def statuses():
    for script in ["exit 0", "exit 3", "exit 143"]:
        with running("sh", "-c", script) as it:
            print(f"{script}: {it.wait()}")
    for number in [1, 2, 6, 9, 11, 13, 15, 29, 30, 37]:
        with running("sh", "-c", f"ulimit -c 0; kill -{number} $$") as it:
            print(f"{number}: {it.wait()}")


def signals():
    uncaught = {signal.SIGKILL, signal.SIGSTOP, signal.SIGCHLD, MARK}
    with running(*PYTHON, COUNTER) as it:
        it.stdout.readline()
        for number in sorted(map(int, signal.valid_signals() - uncaught)):
            os.kill(it.pid, number)
            print(f"sent {number}: {counted(it)}")


def crowds():
    for name, words in [("a program", []), ("a program in its own session", ["setsid"])]:
        with running(*PYTHON, COUNTER, *words) as it:
            it.stdout.readline()
            for _ in range(3):
                time.sleep(0.6)  # `phi beat` looks at its program four times a second
                os.killpg(it.pid, signal.SIGINT)
                print(f"{name}, process group: {counted(it)}")
                stop_control_group(it)
                print(f"{name}, control group: {counted(it)}")
                it.terminate()
                print(f"{name}, alone: {counted(it)}")
    script = ["sh", "-c", '"$@"; :', "sh", *PYTHON, COUNTER]
    with running(*script) as it:
        it.stdout.readline()
        time.sleep(0.6)
        stop_control_group(it)
        time.sleep(1)
        os.killpg(it.pid, MARK)
        print("behind a script, control group:", it.stdout.readline().strip())


def terminal():
    """A child is the shell, with a job in the foreground. This process is its user."""
    program = """
import os, signal
keys = [signal.SIGINT, signal.SIGQUIT, signal.SIGRTMAX]
signal.pthread_sigmask(signal.SIG_BLOCK, keys)
print("foreground:", os.tcgetpgrp(0) == os.getpgrp())
print("typed:", input())
while (number := signal.sigwait(keys)) != signal.SIGRTMAX: print("signal", number)
print("typed:", input())
"""
    reader, writer = os.pipe()
    shell, keyboard = pty.fork()
    if shell == 0:
        os.dup2(writer, 1)

        def to_foreground():
            os.setpgid(0, 0)
            signal.signal(signal.SIGTTOU, signal.SIG_IGN)
            os.tcsetpgrp(0, os.getpid())
            signal.signal(signal.SIGTTOU, signal.SIG_DFL)

        if (job := os.fork()) == 0:
            to_foreground()
            os.execv((WRAPPER + PYTHON)[0], [*WRAPPER, *PYTHON, program])
        status = os.waitpid(job, os.WUNTRACED)[1]
        os.write(1, f"Ctrl-Z: stopped by {os.WSTOPSIG(status)}\n".encode())
        os.killpg(job, signal.SIGCONT)
        os.kill(job, MARK)
        os.write(1, f"status {os.waitpid(job, os.WUNTRACED)[1]}\n".encode())
        os._exit(0)
    os.close(writer)
    with open(reader) as lines:
        for keys in [b"one\n", b"\x03", b"\x1c", b"\x03", b"\x1a", b"two\n"]:
            print(lines.readline(), end="")
            time.sleep(0.2)  # a second signal would arrive in this time
            os.write(keyboard, keys)
        print(lines.read())
    os.waitpid(shell, 0)


def systemd():
    """This process is the service manager."""
    program = """
import os, socket
for key in ["LISTEN_PID", "WATCHDOG_PID"]: print(key, os.environ[key] == str(os.getpid()))
print(os.environ["WATCHDOG_USEC"])
manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
manager.connect(os.environ["NOTIFY_SOCKET"].replace("@", "\\0"))
for text in [b"READY=1", b"STATUS=a\\nX_OWN=\\xff", b"WATCHDOG=1"]: manager.send(text)
with socket.socket(fileno=3) as passed:
    socket.send_fds(manager, [b"FDSTORE=1"], [3])
    passed.send(b"served")
input()
manager.send(b"STOPPING=1")
"""
    manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    manager.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
    manager.bind(f"\0manager-{os.getpid()}")
    client, passed = socket.socketpair()
    variables = f"NOTIFY_SOCKET=@manager-{os.getpid()} WATCHDOG_USEC=9000000 LISTEN_FDS=1"
    unit = f'export {variables} LISTEN_PID=$$ WATCHDOG_PID=$$; exec "$@" 3>&2 2>/dev/null'
    options = {"before": ["sh", "-c", unit, "sh"], "restore_signals": False}

    def notified(main):
        text, control, _, _ = manager.recvmsg(999, 999)
        control = {kind: int.from_bytes(data[:4], sys.byteorder) for _, kind, data in control}
        sender = "the main" if control[socket.SCM_CREDENTIALS] == main else "another"
        print(f"{text.decode('latin-1')} from {sender} process", socket.SCM_RIGHTS in control)
        if socket.SCM_RIGHTS in control:
            os.close(control[socket.SCM_RIGHTS])

    with running(*PYTHON, program, stderr=passed, **options) as it:
        passed.close()
        for _ in range(4):
            notified(it.pid)
        print(client.recv(99), "and then the end:", client.recv(99))
        print(file=it.stdin, flush=True)
        notified(it.pid)
        print(it.stdout.read(), it.wait())
    with running("sh", "-c", "kill -PIPE $$; echo ignored; exec sleep 99", **options) as it:
        print("SIGPIPE is", it.stdout.readline())
        it.terminate()
        print("a stop gives", it.wait())


signal.alarm(120)
globals()[SCENE]()
