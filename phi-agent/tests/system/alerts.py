"""One outage, one message: counts what the Alertmanager recipe sends for each kind of event."""

import html
import os
import random
import shlex
import signal
import time
from pathlib import Path

from alert_site import EXPIRY_S, QUIET_S, alert_site
from testbed import Figures, until

MARKUP = '<b>{{ .Status }}</b> "$(id)" 100%s \\n ü <!channel> &lt; *a*'


def alert_dead_host(program: Path) -> Figures:
    """A host dies with its sender and its Alertmanager. Its agent boots before its servers."""
    with alert_site(program) as site:
        victim = random.choice(site.machines)
        name = victim.host.name
        time.sleep(random.uniform(0, 20))
        died_at = time.monotonic()
        site.bed.power_off(victim.host)
        firing, *_ = site.expect(f"firing PhiMemberDown {name}")
        back_at = time.monotonic()
        site.bed.drop()
        victim.boot(servers_after_s=8)
        resolved, *_ = site.expect(f"resolved PhiMemberDown {name}")
        first_mail, last_mail = site.mails()
        print(first_mail, last_mail, sep="", flush=True)
        assert first_mail.startswith(f"[phi] {name} is down\n")
        assert last_mail.startswith(f"[phi] Resolved: {name} is back\n")
        first_chat, last_chat = site.slack()
        assert first_chat["title"] == f"[phi] {name} is down", first_chat
        assert last_chat["title"] == f"[phi] Resolved: {name} is back", last_chat
        for part in ("host down", f"{name}/cache, {name}/pg, {name}/web", f"ping {victim.host.ip}"):
            assert all(part in text for text in (firing.text, first_mail, first_chat["text"])), part
    return {
        "wrong_messages": (site.wrong, 0),
        "firing_s": (firing.at - died_at, 60),
        "resolved_s": (resolved.at - back_at, EXPIRY_S),
    }


def alert_services(program: Path) -> Figures:
    """A server dies, a job is overdue, and a check fails with markup. Then an agent is absent."""
    with alert_site(program) as site:
        n1, n2, n3 = site.machines
        failed_at = time.monotonic()
        n1.servers["pg"].kill()
        n2.phi("beat backup --every 1s --grace 1s")
        (n3.host.folder / "error").write_text(MARKUP)
        check = shlex.quote("! cat error 2>/dev/null")
        n3.host.start("check.log", f"{n3.program} beat queue --while {check}")
        firing = site.expect(*(f"firing PhiServiceDown n{n}" for n in (1, 2, 3)))
        assert any(MARKUP in message.text for message in firing)
        assert any(MARKUP in mail for mail in site.mails())
        assert any(html.escape(MARKUP, quote=False) in chat["text"] for chat in site.slack())
        assert not any("text" in chat["mrkdwn_in"] for chat in site.slack())
        # For the others, n1/pg is unknown now. That is no recovery.
        n1.sender.kill()
        n1.host.stop(signal.SIGTERM)
        site.expect(quiet_s=EXPIRY_S)
        n1.start_agent()
        n1.start_sender()
        n1.start_server("pg")
        n2.phi("beat backup --every 1h")
        (n3.host.folder / "error").unlink()
        site.expect(*(f"resolved PhiServiceDown n{n}" for n in (1, 2, 3)))
    return {"wrong_messages": (site.wrong, 0), "firing_s": (firing[-1].at - failed_at, 60)}


def alert_finding(program: Path) -> Figures:
    """A firewall separates two agents. Each of them names the other one in its problem."""
    with alert_site(program) as site:
        ways = ['iifname "n1" oifname "n2"', 'iifname "n2" oifname "n1"']
        site.bed.drop(*(f"{way} udp dport 16180" for way in ways))
        witness = site.machines[2].host
        until(lambda: witness.ask("GET /v1/findings")["findings"], "a finding")
        found_at = time.monotonic()
        (finding,) = witness.ask("GET /v1/findings")["findings"]
        firing, *_ = site.expect(f"firing PhiFinding {finding['subject']}")
        site.bed.drop()
        site.expect(f"resolved PhiFinding {finding['subject']}")
    return {"wrong_messages": (site.wrong, 0), "firing_s": (firing.at - found_at, 60)}


def alert_lost_rack(program: Path) -> Figures:
    """Two hosts with six services are beneath one finding. Then all other agents restart."""
    with alert_site(program, 5) as site:
        others, rack = site.machines[:3], site.machines[3:]
        died_at = time.monotonic()
        site.bed.power_off(*(machine.host for machine in rack))
        firing, *_ = site.expect("firing PhiFinding rack=r3")
        assert "n4, n5, n4/cache" in firing.text, firing
        for machine in others:
            machine.restart_agent()
        site.expect(quiet_s=EXPIRY_S)
        site.bed.drop()
        for machine in rack:
            machine.boot()
        site.expect("resolved PhiFinding rack=r3")
        assert "rack=r3 is back" in site.mails()[-1]
    return {"wrong_messages": (site.wrong, 0), "firing_s": (firing.at - died_at, 60)}


def alert_planned_work(program: Path) -> Figures:
    """An upgrade from `PHI_OLD`, short restarts, maintenance and a reboot. Then a real fault."""
    with alert_site(Path(os.environ["PHI_OLD"])) as site:
        n1, n2, n3 = site.machines
        for machine in site.machines:
            machine.program = program.resolve()
            machine.restart_agent()
        n1.restart_agent(signal.SIGKILL)
        n1.servers["web"].kill()
        time.sleep(4)
        n1.start_server("web")
        n2.phi("beat pg --back-within 10m")
        n2.servers["pg"].kill()
        n3.phi("leave --back-within 10m")
        site.bed.power_off(n3.host)
        time.sleep(QUIET_S)
        site.bed.drop()
        n3.boot(servers_after_s=40)
        n2.start_server("pg")
        n2.phi("beat pg --back-within 0s")
        site.expect(quiet_s=QUIET_S)
        n3.servers["web"].kill()
        site.expect("firing PhiServiceDown n3")
    return {"wrong_messages": (site.wrong, 0)}


def alert_restarts(program: Path) -> Figures:
    """During an outage, agents restart. Then both senders restart while there is no agent."""
    with alert_site(program) as site:
        *others, victim = site.machines
        site.bed.power_off(victim.host)
        site.expect("firing PhiMemberDown n3")
        others[0].restart_agent(signal.SIGKILL)
        others[1].restart_agent()
        for machine in others:
            machine.host.stop(signal.SIGTERM)
            machine.sender.kill()
        time.sleep(30)
        for machine in others:
            machine.start_sender()
        site.expect(quiet_s=EXPIRY_S)
        for machine in others:
            machine.start_agent()
        site.expect(quiet_s=EXPIRY_S)
    return {"wrong_messages": (site.wrong, 0)}


def alert_lost_majority(program: Path) -> Figures:
    """Two hosts die one after the other, and the first one stays dead."""
    with alert_site(program) as site:
        _, n2, n3 = site.machines
        site.bed.power_off(n3.host)
        site.expect("firing PhiMemberDown n3")
        lost_at = time.monotonic()
        site.bed.power_off(n2.host, n3.host)
        firing, *_ = site.expect("firing PhiNoMajority n1", quiet_s=EXPIRY_S)
        site.bed.cut_off(n3.host)
        n2.boot()
        site.expect("resolved PhiNoMajority n1")
    return {"wrong_messages": (site.wrong, 0), "firing_s": (firing.at - lost_at, 60)}


def alert_one_survivor(program: Path) -> Figures:
    """Two of three hosts die at once, so the survivor cannot tell whose fault it is."""
    with alert_site(program) as site:
        survivor, *dead = (machine.host for machine in random.sample(site.machines, 3))
        site.bed.power_off(*dead)
        site.expect(f"firing PhiNoMajority {survivor.name}")
        (mail,) = site.mails()
        print(mail, flush=True)
        subject, _, text = mail.partition("\n")
        assert subject.endswith(", ".join(sorted(host.name for host in dead)))
        assert "Either they are down, or the network" in text
    return {"wrong_messages": (site.wrong, 0)}


def alert_two_hosts(program: Path) -> Figures:
    """One of two hosts reboots as announced. Later, they lose each other."""
    with alert_site(program, 2) as site:
        _, n2 = site.machines
        n2.phi("leave --back-within 10m")
        site.bed.power_off(n2.host)
        time.sleep(QUIET_S)
        site.bed.drop()
        n2.boot()
        site.expect()
        cut_at = time.monotonic()
        site.bed.drop('iifname "n1" oifname "n2"', 'iifname "n2" oifname "n1"')
        firing = site.expect("firing PhiNoMajority n1", "firing PhiNoMajority n2", quiet_s=QUIET_S)
    return {"wrong_messages": (site.wrong, 0), "firing_s": (firing[-1].at - cut_at, 60)}


def alert_half_away(program: Path) -> Figures:
    """Two of four hosts are in maintenance, and a server on a third one crashes and returns."""
    with alert_site(program, 4) as site:
        _, n2, *away = site.machines
        for machine in away:
            machine.phi("leave --back-within 2h")
        site.bed.power_off(*(machine.host for machine in away))
        # Only a sender on another host can report it then.
        n2.sender.kill()
        site.expect()
        crashed_at = time.monotonic()
        n2.servers["pg"].kill()
        firing, *_ = site.expect("firing PhiServiceDown n2")
        n2.start_server("pg")
        site.expect("resolved PhiServiceDown n2")
    return {"wrong_messages": (site.wrong, 0), "firing_s": (firing.at - crashed_at, 60)}


def alert_absent_receiver(program: Path) -> Figures:
    """The receiver stays away for a minute after the message is due."""
    with alert_site(program) as site:
        site.receiver.signal_all(signal.SIGKILL)
        site.machines[0].servers["pg"].kill()
        time.sleep(QUIET_S + 60)
        back_at = time.monotonic()
        site.start_receivers()
        firing = site.expect("firing PhiServiceDown n1", may_repeat=True)
    return {
        "wrong_messages": (site.wrong, 0),
        "copies": (len(firing), 3),
        "firing_s": (firing[0].at - back_at, 60),
    }


ALERTS = (
    alert_dead_host,
    alert_services,
    alert_finding,
    alert_lost_rack,
    alert_planned_work,
    alert_restarts,
    alert_lost_majority,
    alert_one_survivor,
    alert_two_hosts,
    alert_half_away,
    alert_absent_receiver,
)
