"""The journal of `./dev torture --backup`: a line when a life begins and one when it ends, so that no failure or repetition goes uncounted."""
import json
import os
import time


class Journal:
    def __init__(self, path: str, commit: str) -> None:
        self.path, self.commit = path, commit
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "a+", encoding="utf-8") as f:
            f.seek(0)
            self.lines = [json.loads(line) for line in f]

    def add(self, life: int, event: str, **counts: int) -> None:
        """`event` is begun, right or failed."""
        self.lines.append({"life": life, "event": event, "date": time.strftime("%F"), "commit": self.commit, **counts})
        with open(self.path, "a", encoding="utf-8") as f:
            f.write(json.dumps(self.lines[-1]) + "\n")

    def passed(self, numbers: range) -> dict[int, dict]:
        """The lives whose last run that ended was right."""
        last = {line["life"]: line for line in self.lines if line["life"] in numbers and line["event"] != "begun"}
        return {life: line for life, line in last.items() if line["event"] == "right"}

    def counts(self, numbers: range) -> dict:
        """A life that was interrupted and begun again counts as repeated."""
        lines = [line for line in self.lines if line["life"] in numbers]
        passed = self.passed(numbers).values()
        begun: set[int] = set()
        listed: dict[str, list[dict]] = {"failed": [], "repeated": []}
        for line in lines:
            if line["event"] == "failed" or (line["event"] == "begun" and line["life"] in begun):
                listed["failed" if line["event"] == "failed" else "repeated"].append({key: line[key] for key in ("life", "date", "commit")})
            begun.add(line["life"])
        return {"lives": len(passed), **{key: sum(line[key] for line in passed) for key in ("upgraded", "steps", "restores")}, **listed,
                "measured": " to ".join(dict.fromkeys(line["date"] for line in lines[:1] + lines[-1:])),
                "commits": list(dict.fromkeys(line["commit"] for line in lines))}
