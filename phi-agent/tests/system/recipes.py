"""The files in phi-agent/recipes, with the real programs."""

import math
import os
import re
import signal
import time
from pathlib import Path

from testbed import RECIPES, Figures, Host, Testbed, happens, testbed, until


def keepalived(program: Path) -> Figures:
    with testbed(program, 3) as bed:
        config = (RECIPES / "keepalived/keepalived.conf").read_text()
        # The program under test need not be in a folder that only root can change.
        config = config.replace("/usr/bin/phi", str(program.resolve()))
        config = config.replace("enable_script_security", "")
        routes = {}
        for host in bed.hosts:
            (host.folder / "conf").write_text(config)
            flags = f"-nlPG -f {host.folder}/conf -p {host.folder}/pid -r {host.folder}/vrrp"
            daemon = host.start("keepalived.log", f"keepalived {flags}")
            routes[host] = Path(f"/proc/{daemon.pid}/net/fib_trie")

        def holders() -> list[Host]:
            return [host for host, file in routes.items() if "10.77.0.100" in file.read_text()]

        def time_with(counts: range) -> float:
            total, end = 0.0, time.monotonic() + 15
            while (before := time.monotonic()) < end:
                time.sleep(0.05)
                total += (time.monotonic() - before) * (len(holders()) in counts)
            return total

        time.sleep(10)
        until(lambda: len(holders()) == 1, "one host has the address")
        first = holders()[0]
        first.stop(signal.SIGTERM)
        first.start_agent()
        restart = time_with(range(1))
        first = holders()[0]
        bed.cut_off(first)
        both = time_with(range(2, 4))
        until(lambda: len(holders()) == 1 and first not in holders(), "the majority has it")
    return {"two_holders_s": (both, 3), "no_holder_at_restart_s": (restart, math.inf)}


class Proxy:
    """HAProxy with one server and the recipe's handler."""

    def __init__(self, host: Host, web: Host, options: str = "", source: str = "events") -> None:
        self.host, self.server, self.source = host, f"web/{web.name}", source
        admin = host.env["HAPROXY_SOCKET"] = f"{host.folder}/admin"
        readme = (RECIPES / "haproxy/README.md").read_text()
        defaults = re.findall(r"(?m)^ +default-server .*\n", readme)[0]
        config = f"global\n maxconn 16\n stats socket {admin} level admin\n"
        config += f"listen web\n bind {host.ip}:80\n{options}{defaults}"
        config += f" server {web.name} {web.ip}:80\n"
        (host.folder / "conf").write_text(config)
        self.start()
        self.follow()

    def start(self) -> None:
        self.process = self.host.start("haproxy.log", "haproxy -f conf")
        until(self.status, "HAProxy answers")

    def follow(self) -> None:
        command = f"phi {self.source} /web -f --exec {RECIPES}/haproxy/follow"
        self.events = self.host.start("follow.log", command)

    def unfollow(self) -> None:
        self.events.terminate()
        self.events.wait()
        until(lambda: len(self.host.pids()) == 2, "only the agent and HAProxy are left")

    def status(self) -> str:
        """Returns UP, DOWN, MAINT or DRAIN."""
        stat = self.host.tell("admin", "show stat web 4 -1 typed\n")
        return "".join(re.findall(r"\.status\.\d+:\w+:str:([A-Z]+)", stat))

    def set(self, words: str) -> None:
        self.host.tell("admin", f"set server {self.server} {words}\n")

    def leaves(self, status: str, seconds: float) -> bool:
        """Returns whether the server has another status at some moment of this time."""
        return happens(lambda: self.status() != status, seconds)

    def until(self, status: str, what: str) -> None:
        until(lambda: self.status() == status, what)


def haproxy(program: Path) -> Figures:
    with testbed(program, 3) as bed:
        web = bed.hosts[1]
        pid = web.start_server("web", 80)
        proxy = Proxy(bed.hosts[0], web)
        bed.until_all("/web", "up")
        web.stop(signal.SIGKILL)
        needless = proxy.leaves("UP", 8)
        web.start_agent()
        bed.until_all("/web", "up")
        time.sleep(3)  # for the handlers of the restart

        since = time.monotonic()
        os.kill(pid, signal.SIGKILL)
        proxy.until("DOWN", "the server is taken out")
        taken_out = time.monotonic() - since
        proxy.host.stop(signal.SIGTERM)
        pid = web.start_server("web", 80)
        time.sleep(2)
        proxy.host.start_agent()
        proxy.until("UP", "the handler learns what it missed")

        # The kernel accepts connections for a stopped server, so HAProxy's own check passes.
        os.kill(pid, signal.SIGSTOP)
        proxy.until("DOWN", "a hung server is taken out")
        overruled = int(proxy.leaves("DOWN", 8))
        os.kill(pid, signal.SIGCONT)
        proxy.until("UP", "the server is back")
        overruled += overrules_others(bed, proxy)

        os.kill(pid, signal.SIGSTOP)
        proxy.until("DOWN", "a hung server is taken out")
        web.stop(signal.SIGKILL)
        proxy.until("UP", "HAProxy's own check decides while phi cannot tell")
    return {
        "needless_removals": (needless, 0),
        "overruled": (overruled, 0),
        "taken_out_s": (taken_out, 1),
    }


def haproxy_early(program: Path) -> Figures:
    """With a level, a warning takes the server out. An absent agent still does not."""
    with testbed(program, 5) as bed:
        own, web = bed.hosts[:2]
        web.start_server("web", 80)
        proxy = Proxy(own, web, source="available --below 2")
        bed.until_all("/web", "up")
        time.sleep(10)  # the host check must have worked
        needless = 0
        for host, how in ((web, signal.SIGTERM), (web, signal.SIGKILL), (own, signal.SIGTERM)):
            host.stop(how)
            needless += proxy.leaves("UP", 6)
            host.start_agent()
            needless += proxy.leaves("UP", 6)
        # Only the agents lose contact, so HAProxy's own check still passes.
        bed.drop(f'iifname "{web.name}" udp dport 16180')
        since = time.monotonic()
        proxy.until("DOWN", "a warning takes the server out")
        taken_out = time.monotonic() - since
        bed.drop()
        proxy.until("UP", "the all-clear brings it back")
    return {"needless_removals": (needless, 0), "taken_out_s": (taken_out, 2.5)}


def haproxy_repairs(program: Path) -> Figures:
    """The server always passes HAProxy's own check, so only the recipe can take it out."""
    with testbed(program, 3) as bed:
        web = bed.hosts[1]
        web.start_server("other", 80)
        proxy = Proxy(bed.hosts[0], web)

        def report(body: str, state: str) -> None:
            web.ask("PUT /v1/services/web", body)
            bed.until_all("/web", state)

        up, down = ('{"every_s": 3600}', "up"), ('{"reason": "failed"}', "down")
        wrong = 0
        for before, after in ((up, "UP"), (down, "DOWN")):
            report(*before)
            report('{"back_within_s": 3600}', "unknown")
            proxy.until("DOWN", "maintenance takes the server out")
            wrong += proxy.leaves("DOWN", 8)
            report('{"back_within_s": 0}', before[1])
            proxy.until(after, "maintenance has ended")

        # No event comes after HAProxy's return, and the handler has given up by then.
        report(*up)
        proxy.until("UP", "the server is back")
        proxy.process.kill()
        report(*down)
        until(lambda: "failed for" in (proxy.host.folder / "follow.log").read_text(), "it fails")
        proxy.start()
        since = time.monotonic()
        proxy.until("DOWN", "a new HAProxy gets the state")
        repaired = time.monotonic() - since

        proxy.process.send_signal(signal.SIGSTOP)
        report(*up)
        time.sleep(5)
        proxy.process.send_signal(signal.SIGCONT)
        proxy.until("UP", "an HAProxy that hung gets the state")

        report(*down)
        proxy.until("DOWN", "the server is taken out")
        proxy.unfollow()
        web.ask("DELETE /v1/services/web")
        bed.until_all("/web", "unknown")
        proxy.follow()
        proxy.until("UP", "a new handler frees the server of a service that was removed")

        report(*up)
        web.start("leave.log", "phi leave --back-within 1h").wait()
        proxy.until("DOWN", "the maintenance of its host takes the server out")
    return {"used_in_maintenance": (wrong, 0), "repaired_s": (repaired, 3)}


def haproxy_stale(program: Path) -> Figures:
    """Only the proxy's agent is cut off, so a server in maintenance passes HAProxy's own check."""
    with testbed(program, 5) as bed:
        own, web = bed.hosts[:2]
        web.start_server("web", 80)
        proxy = Proxy(own, web)
        bed.until_all("/web", "up")
        wrong = 0
        for source in ("events", "available --below 2"):
            proxy.unfollow()
            proxy.source = source
            proxy.follow()
            web.output("phi beat web --back-within 1h")
            proxy.until("DOWN", "maintenance takes the server out")
            bed.drop(*(f'{way} "{own.name}" udp dport 16180' for way in ("iifname", "oifname")))
            wrong += proxy.leaves("DOWN", 15)
            own.stop(signal.SIGTERM)
            own.start_agent()
            wrong += proxy.leaves("DOWN", 8)
            web.output("phi beat web --back-within 0s")
            bed.drop()
            proxy.until("UP", "the handler learns what it missed")

        # Where ICMP is dropped, crashed agents are silent. No warning may outlast that.
        time.sleep(10)  # the host check must have worked
        bed.drop("ip protocol icmp")
        for host in bed.hosts[1:]:
            host.stop(signal.SIGKILL)
            time.sleep(0.5)
        time.sleep(10)
        is_lost = proxy.leaves("UP", 5)
    return {"used_in_maintenance": (wrong, 0), "lost_with_all_agents": (is_lost, 0)}


def haproxy_namesake(program: Path) -> Figures:
    """The last host takes the name of the second one, which has lost its power."""
    with testbed(program, 5) as bed:
        first, old, *_, new = bed.hosts
        old.start_server("web", 80)
        new.start_server("other", 80)
        bed.until_all("/web", "up")
        time.sleep(10)  # the host check must have worked
        bed.power_off(old)
        until(lambda: first.verdict("/web") == "down", "the old host is lost")
        new.stop(signal.SIGTERM)
        new.name = old.name
        proxy = Proxy(first, new)
        proxy.until("DOWN", "the old host has the name alone")
        new.start_agent()
        proxy.until("UP", "a living host without the service is not taken out")
        new.ask("PUT /v1/services/web", '{"every_s": 3600}')
        needless = 0
        for host in (first, new):
            host.stop(signal.SIGTERM)
            needless += proxy.leaves("UP", 3)
            host.start_agent()
            needless += proxy.leaves("UP", 8)
        new.ask("PUT /v1/services/web", '{"reason": "failed"}')
        proxy.until("DOWN", "the living host decides")
    return {"needless_removals": (needless, 0)}


def haproxy_comma(program: Path) -> Figures:
    """The server fails HAProxy's own check with a text that HAProxy quotes in its table.

    If its three commas shifted the columns, the recipe would take that failure for its own doing.
    """
    with testbed(program, 3) as bed:
        web = bed.hosts[1]
        (web.folder / "reply").write_text('HTTP/1.0 503 Busy, "slow", sad, sorry\r\n\r\n')
        web.start("socat.log", "socat TCP-LISTEN:80,fork 'SYSTEM:cat reply; cat >/dev/null'")
        web.ask("PUT /v1/services/web", '{"every_s": 3600}')
        proxy = Proxy(bed.hosts[0], web, " option httpchk\n")
        until(lambda: '"Busy, ' in proxy.host.tell("admin", "show stat\n"), "HAProxy quotes")
        return {"overruled": (proxy.leaves("DOWN", 10), 0)}


def dnsmasq(program: Path) -> Figures:
    """The first host has dnsmasq and no service. Three others have a declared one."""
    with testbed(program, 5) as bed:
        dns, _, *webs = bed.hosts
        servers = [it.listen(it.ip, 80) for it in webs]
        for web in webs:
            web.declare("[services.web]\nport = 80\n")
        folder = dns.env["HOSTS_DIR"] = f"{dns.folder}/hosts"
        os.mkdir(folder)
        readme = (RECIPES / "dnsmasq/README.md").read_text()
        config = "".join(re.findall(r"(?m)^ +((?:hostsdir|local)=.*\n)", readme))
        (dns.folder / "conf").write_text(config.replace("/var/lib/phi-hosts", folder))
        dns.start("dnsmasq.log", "dnsmasq -k -C conf --no-resolv --pid-file= --log-facility=-")
        dns.start("follow.log", f"phi events -f --services --exec {RECIPES}/dnsmasq/update-hosts")

        def answers(*hosts: Host) -> bool:
            lines = dns.output("dig +short +tries=1 @127.0.0.1 web.phi.internal")
            return sorted(lines.split()) == [it.ip for it in hosts]

        until(lambda: answers(*webs), "dig gets all instances")
        lost_in_restart = False
        for web, how in ((webs[0], signal.SIGTERM), (webs[1], signal.SIGKILL)):
            web.stop(how)
            lost_in_restart |= happens(lambda: not answers(*webs), 4)
            web.start_agent()
            lost_in_restart |= happens(lambda: not answers(*webs), 4)
        servers[0].kill()
        time.sleep(2)
        wrong_after_kill = not answers(*webs[1:])

        # Neither the cut nor a restart behind it may cost a name. Another server dies meanwhile.
        bed.cut_off(dns)
        lost_in_cut = happens(lambda: not answers(*webs[1:]), 12)
        dns.stop(signal.SIGTERM)
        dns.start_agent()
        servers[1].kill()
        lost_in_cut |= happens(lambda: not answers(*webs[1:]), 5)
        bed.drop()
        until(lambda: not answers(*webs[1:]), "the handler learns what it missed")
        wrong_after_cut = not answers(webs[2])
        servers[2].kill()
        until(answers, "the last instance goes too")
    return {
        "lost_in_restart": (lost_in_restart, 0),
        "wrong_2s_after_kill": (wrong_after_kill, 0),
        "lost_in_cut": (lost_in_cut, 0),
        "wrong_after_cut": (wrong_after_cut, 0),
    }


def overrules_others(bed: Testbed, proxy: Proxy) -> int:
    """Returns how often restarts of agents undo the operator's state or HAProxy's own verdict."""

    def restarts_change(status: str) -> bool:
        proxy.until(status, f"the server is {status}")
        for host in bed.hosts[:2]:
            host.stop(signal.SIGTERM)
            host.start_agent()
            if proxy.leaves(status, 5):
                return True
        return False

    count = 0
    for state in ("maint", "drain"):
        proxy.set(f"state {state}")
        count += restarts_change(state.upper())
    proxy.set("state ready")
    bed.drop("tcp dport 80")
    count += restarts_change("DOWN")
    bed.drop()
    proxy.until("UP", "the path is back")
    return count
