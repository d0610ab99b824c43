"""Faults on the way of an alert: restarts of Alertmanager, silences, wrong clocks and redirects."""

import math
import random
import re
import shlex
import time
from pathlib import Path

from alert_site import EXPIRY_S, RECIPE, Site, alert_site
from testbed import Figures, until


def reboot_cures_outage(site: Site, rebooting: int, off_s: float) -> Figures:
    """The first hosts reboot during an outage, which ends with that. Then it happens again."""
    n1 = site.machines[0]
    n1.servers["pg"].kill()
    site.expect("firing PhiServiceDown n1")
    for machine in site.machines[:rebooting]:
        machine.shut_down()
    time.sleep(off_s)
    back_at = time.monotonic()
    for machine in site.machines[:rebooting]:
        machine.boot()
    resolved, *_ = site.expect("resolved PhiServiceDown n1")
    assert "n1/pg is back" in site.mails()[-1]
    n1.servers["pg"].kill()
    site.expect("firing PhiServiceDown n1")
    return {"wrong_messages": (site.wrong, 0), "resolved_s": (resolved.at - back_at, EXPIRY_S)}


def alert_only_instance_reboots(program: Path) -> Figures:
    """The host is off for longer than an alert lasts."""
    with alert_site(program, senders=1) as site:
        return reboot_cures_outage(site, rebooting=1, off_s=100)


def alert_all_reboot(program: Path) -> Figures:
    with alert_site(program) as site:
        return reboot_cures_outage(site, rebooting=3, off_s=random.uniform(0, 20))


def alert_better_sender(program: Path) -> Figures:
    """All senders but one see a problem end, and then the only Alertmanager restarts."""
    with alert_site(program, senders=1) as site:
        n1, n2, _ = site.machines
        n2.servers["pg"].kill()
        site.expect("firing PhiServiceDown n2")
        (alert,) = site.received("/phi")[0]["alerts"]
        labels = " ".join(f"{name}={value}" for name, value in alert["labels"].items())
        post = f"amtool --alertmanager.url http://{n1.host.ip}:9093 alert add {labels}"
        post += " --annotation description=down --end $(date -u -d +95sec +%FT%TZ)"
        # It posts just after the other sender has looked, which is the worst moment.
        loop = f"while sleep $((20 - ($(date +%s) - 1) % 20)); do {post}; done"
        better = n2.host.start("better.log", f"sh -c {shlex.quote(loop)}")
        n2.start_server("pg")
        time.sleep(random.uniform(20, 40))
        n1.alertmanager.terminate()
        n1.alertmanager.wait()
        n1.start_alertmanager()
        site.expect(quiet_s=EXPIRY_S)
        better.kill()
        site.expect("resolved PhiServiceDown n2")
    return {"wrong_messages": (site.wrong, 0)}


def alert_silence(program: Path) -> Figures:
    """Follows the README: silences an outage, ends the silence, and only then repairs."""
    add, expire = re.findall("\namtool (silence [^#\n]*)", (RECIPE / "README.md").read_text())
    with alert_site(program) as site:
        n1, _, n3 = site.machines
        n3.servers["pg"].kill()
        site.expect("firing PhiServiceDown n3")
        n1.amtool(add.replace("db3", "n3"))
        until(lambda: "PhiServiceDown" in n3.amtool("alert query --silenced"), "a silence")
        site.expect()
        n1.amtool(expire.replace("db3", "n3"))
        n3.start_server("pg")
        site.expect("resolved PhiServiceDown n3")
        n3.servers["pg"].kill()
        site.expect("firing PhiServiceDown n3")
    return {"wrong_messages": (site.wrong, 0)}


def outage_with_wrong_clock(program: Path, ahead_s: int, dies: bool) -> Figures:
    """One host's sender and Alertmanager have a wrong clock. It or another host dies."""
    with alert_site(program) as site:
        wrong, other = random.sample(site.machines, 2)
        victim = wrong if dies else other
        wrong.shut_down()
        wrong.clock_ahead_s = ahead_s
        wrong.boot()
        clock, *_ = site.expect(f"firing PhiProblem {wrong.host.ip}", may_repeat=True)
        assert ("s ahead of" if ahead_s > 0 else "s behind") in clock.text, clock
        name = victim.host.name
        site.bed.power_off(victim.host)
        firing = site.expect(f"firing PhiMemberDown {name}", quiet_s=EXPIRY_S, may_repeat=True)
        site.bed.drop()
        victim.boot()
        resolved = site.expect(f"resolved PhiMemberDown {name}", quiet_s=60, may_repeat=True)
    # Each Alertmanager may send its own copy, because they date their logs differently.
    return {
        "wrong_messages": (site.wrong, 0),
        "ahead_s": (ahead_s, math.inf),
        "firing_copies": (len(firing), 3),
        "resolved_copies": (len(resolved), 3),
    }


def alert_clock_ahead(program: Path) -> Figures:
    return outage_with_wrong_clock(program, random.randrange(290, 310), dies=False)


def alert_clock_behind(program: Path) -> Figures:
    return outage_with_wrong_clock(program, -random.randrange(290, 310), dies=False)


def alert_wrong_clock_dies(program: Path) -> Figures:
    ahead_s = random.choice([-1, 1]) * random.randrange(290, 310)
    return outage_with_wrong_clock(program, ahead_s, dies=True)


def alert_redirect(program: Path) -> Figures:
    """A proxy redirects to a working Alertmanager."""
    with alert_site(program, senders=1) as site:
        host = site.machines[1].host
        urls = [f"http://{site.receiver.ip}:8000/moved/{code}" for code in (301, 302, 303, 307, 308)]
        host.start("sender.log", f"{RECIPE}/phi-alerts {' '.join(urls)}")
        log = host.folder / "sender.log"
        until(lambda: urls[-1] in log.read_text(), "the sender has tried")
        unnoticed = [url for url in urls if not re.search(f"{url}: error.*redir", log.read_text())]
    return {"unnoticed": (len(unnoticed), 0)}


ALERT_FAULTS = (
    alert_only_instance_reboots,
    alert_all_reboot,
    alert_better_sender,
    alert_silence,
    alert_clock_ahead,
    alert_clock_behind,
    alert_wrong_clock_dies,
    alert_redirect,
)
