"""The PromQL of what a cluster's dashboard and the fleet's both ask. Each answer has one series for each cluster that it is known of."""
from model import CLUSTER_LABEL, Word

CLUSTER = f"namespace, {CLUSTER_LABEL}"
POD = f"{CLUSTER}, pod"
# Prometheus repeats a value for five minutes if it does not learn that scrapes have stopped, as behind a remote write.
FRESH = "2m"
# How long a cluster that has vanished stays in the fleet as unknown, and how long a former primary is remembered.
MEMORY = "1h"


def say(word: Word, where: str) -> str:
    return f"(0 * group by ({CLUSTER}) ({where}) - {-word.code})"


def first(*answers: str) -> str:
    """For each cluster, the first that exists."""
    return "(" + f" or on ({CLUSTER}) ".join(answers) + ")"


def labelled(query: str, **labels: str) -> str:
    for name, text in labels.items():
        query = f'label_replace({query}, "{name}", "{text}", "", "")'
    return query


def or_unknown(query: str, **labels: str) -> str:
    return f"{query} or on () {labelled(f'vector({Word.UNKNOWN.code})', **labels)}"


class Scope:
    """The clusters that the matchers select. Calling it gives a metric's selector."""

    def __init__(self, matchers: str) -> None:
        self.matchers = matchers

    def __call__(self, metric: str, more: str = "") -> str:
        return f"{metric}{{{self.matchers}{', ' + more if more else ''}}}"

    def fresh(self, query: str, at: str = "") -> str:
        return f"({query} and on ({CLUSTER}) last_over_time({self('mainstay_build_info')}[{FRESH}]{at}))"

    def of_engine(self, engines: str) -> str:
        return self("mainstay_build_info", f'engine=~"{engines}"')

    def is_primary(self, at: str = "") -> str:
        return self("mainstay_role", 'role="primary"') + f"{at} == 1"

    def of_primary(self, query: str) -> str:
        return f"({query} and on ({POD}) {self.is_primary()})"

    def expected(self) -> str:
        return f"group by ({CLUSTER}, member) ({self('mainstay_member_expected')})"

    def silent(self) -> str:
        """Members that another one expects, and of which there are no metrics."""
        return f"({self.expected()} unless on ({CLUSTER}, member) {self('mainstay_healthy')})"

    def writes(self) -> str:
        writable = self("mainstay_writable")
        return self.fresh(first(say(Word.YES, f"{writable} == 1"), say(Word.NOT_SEEN, self.silent()), say(Word.NO, writable)))

    def primary_epochs(self, at: str = "") -> str:
        return f"max by ({POD}) ({self('mainstay_lease_epoch')}{at} and on ({POD}) {self.is_primary(at)})"

    def newest_primary(self, at: str = "") -> str:
        """Members are scraped at different moments, so two can seem to be primary."""
        return f"topk by ({CLUSTER}) (1, {self.primary_epochs(at)})"

    def primary(self, at: str = "") -> str:
        """Its name is in the label `pod`."""
        none = labelled(say(Word.NO_PRIMARY, self("mainstay_role") + at), pod="none seen")
        return self.fresh(first(self.newest_primary(at), none), at)

    def fails_over(self) -> str:
        ready, writable = self("mainstay_failover_ready"), self("mainstay_writable")
        # A primary's agent of an older version has neither metric.
        no_primary = say(Word.NO_PRIMARY, f"{writable} and on ({POD}) {self('mainstay_role')} unless on ({CLUSTER}) {self.is_primary()}")
        no_broker = say(Word.NO, f"{writable} and on ({POD}) {self.of_engine('rabbitmq')}")
        return self.fresh(first(say(Word.NO, f"{ready} == 0"), say(Word.YES, f"{ready} == 1"), no_primary, no_broker))

    def age(self, timestamp: str) -> str:
        return f"clamp_min(time() - max by ({CLUSTER}) ({self(timestamp)}), 0)"

    def of_archive(self, answer: str, otherwise: Word) -> str:
        """Only the primary knows the archive, so without one the answer is unknown."""
        writing = f"{self('mainstay_writable')} == 1 and on ({POD}) {self.of_engine('postgresql|redis|valkey')}"
        # An agent that has just started, or taken over, may be scraped before it reports its archive.
        writing += f" unless on ({CLUSTER}) last_over_time({self('mainstay_archive_failing')}[{MEMORY}])"
        return first(answer, say(otherwise, self("mainstay_archive_failing")), say(Word.NO_BACKUPS, writing))

    def archive_restores(self) -> str:
        # Without writes the last restorable second grows old, although a restore would lose nothing.
        newest = "mainstay_archive_newest_restorable_timestamp_seconds"
        complete = (f"max by ({CLUSTER}) ({self('mainstay_archive_lag_seconds')} and {self(newest)}"
                    f" and {self('mainstay_archive_lag_bytes')} == 0 and {self('mainstay_archive_failing')} == 0)")
        return self.of_archive(first(complete, self.age(newest)), Word.NOT_YET)

    def rabbitmq_restores(self) -> str:
        """Only the leader of the maintenance knows of backups, and it may be the node that is not scraped."""
        return first(say(Word.DEFINITIONS, self("mainstay_rabbitmq_definitions_backup_age_seconds")),
                     say(Word.NO_BACKUPS, f"{self('mainstay_rabbitmq_up')} == 1 unless on ({CLUSTER}) {self.silent()}"))

    def unhealthy(self) -> str:
        members = f"{self('mainstay_healthy')} or on ({CLUSTER}, member) 0 * {self.expected()}"
        return self.fresh(f"sum by ({CLUSTER}) (1 - max by ({CLUSTER}, member) ({members}))")

    def problems(self) -> str:
        silent = labelled(f'label_join({self.silent()}, "pod", "", "member")', topic="metrics", text="Prometheus has no current metrics of this member.")
        return self.fresh(f"group by ({POD}, topic, text) ({self('mainstay_problem')} or {silent})")

    def new_primary(self, at: str) -> str:
        """By the epoch, which a restart of an agent or a gap between scrapes leaves as it is."""
        before = first(f"max by ({CLUSTER}) ({self.primary_epochs(' offset $__interval')})",
                       f"max by ({CLUSTER}) (max_over_time({self.primary_epochs()}[{MEMORY}:$__interval] offset $__interval))")
        return f"{self.newest_primary(at)} > on ({CLUSTER}) group_left () {before}"

    def restarted_broker(self, at: str) -> str:
        uptime = self("rabbitmq_erlang_uptime_seconds")
        return f"min by ({POD}) ({uptime}{at}) < min by ({POD}) (last_over_time({uptime}[{MEMORY}] offset $__interval))"
