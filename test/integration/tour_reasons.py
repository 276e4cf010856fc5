"""One short sentence for each step of a tour, derived from what the agents decided during that step.

`decisions` are those of all members, oldest first, as {member, row, sentence, facts}. The step's name plays no part.
"""
import re

UNKNOWN = "No agent reported a decision that explains this step."

# The rows below are those of the core's table (mainstay fsm). Why a primary released the lock:
RELEASES = {
    "primary.crash-failover": "the old primary's database crashed",
    "primary.hung": "the old primary's database hung",
    "handover.start": "the old primary handed over cleanly",
}
# Why a replica began a takeover although the lock was not released, by the facts of that decision. The first match counts.
SILENCES = (
    (r"its node has taken no connection for ([\d.]+)s", "the old primary's node had been unreachable for {:.1f} s"),
    (r"(?:lock silent|unchanged) for ([\d.]+)s", "the old primary had not renewed the lock for {:.1f} s"),
)
# Why the primary is still the primary.
STAYS = {
    "primary.crash-reopen": "restarted its crashed database because no replica could take over",
    "switchover.rolled-back": "resumed as primary because its successor did not take over",
    "holder.recreate": "stayed primary and recreated the deleted lock",
    "holder.failsafe": "stayed primary although the lock's store did not answer",
}


def last(decisions, member, *rows):
    return next((d for d in reversed(decisions) if d["member"] == member and d["row"] in rows), None)


def takeover_cause(decisions, primary):
    """The clause after "because"; None if the decisions do not show a cause."""
    attempt = last(decisions, primary, "replica.suspect", "replica.candidate")
    facts = attempt["facts"] if attempt else ""
    if released := re.match(r"released by (\w+)", facts):
        stepdown = last(decisions, released[1], *RELEASES)
        return RELEASES[stepdown["row"]] if stepdown else "the old primary released the lock"
    for pattern, clause in SILENCES:
        if found := re.search(pattern, facts):
            return clause.format(float(found[1]))
    return None


def primary_reason(decisions, primary, old):
    """For PostgreSQL and Redis. `old` and `primary` name the primary before and after the step."""
    if last(decisions, primary, "replica.begin-anew"):
        return f"Member {primary} began an empty cluster because all members had lost their data."
    if take := last(decisions, primary, "candidate.take"):
        cause = takeover_cause(decisions[:decisions.index(take)], primary)
        if primary == old:
            cause = cause and cause.replace("the old primary's", "its").replace("the old primary", "it")
        return f"Member {primary} {'became primary again' if primary == old else 'took over'}" + (f" because {cause}." if cause else "; no agent reported why.")
    if primary != old:
        return UNKNOWN
    if stay := last(decisions, primary, *STAYS):
        return f"Member {primary} {STAYS[stay['row']]}."
    for joined in (d["member"] for d in decisions if d["row"] == "join.ready"):
        follow = last(decisions, joined, "replica.follow")
        if follow and follow["facts"].startswith(f"{primary} at "):
            return f"Member {joined} rejoined as a replica of member {primary}."
    return UNKNOWN


def members(names):
    """Such as "member a" or "members a, b and c", without repetitions."""
    *others, final = dict.fromkeys(names)
    return f"members {', '.join(others)} and {final}" if others else f"member {final}"


def maintenance_reason(decisions):
    """For RabbitMQ: the most far-reaching of the maintenance's decisions."""
    def deciders(row):
        return [d["member"] for d in decisions if d["row"] == row]

    def subjects(row):
        """The leader's sentences begin with the member that they are about."""
        return [d["sentence"].split()[0] for d in decisions if d["row"] == row]

    if repaired := subjects("repair.rebalance"):
        return f"Member {repaired[-1]} rejoined the cluster and got its queue replicas back."
    if granted := subjects("token.grant"):
        return f"The maintenance leader let {members(granted)} restart{', one at a time' if len(set(granted)) > 1 else ''}."
    if started := sorted(set(deciders("start.data"))):
        return f"{members(started).capitalize()} restarted {'their brokers' if len(started) > 1 else 'its broker'} with the data on disk."
    if claimed := deciders("claim"):
        return f"Member {claimed[-1]} became the maintenance leader."
    return UNKNOWN
