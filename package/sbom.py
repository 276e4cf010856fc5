"""The bill of materials of one architecture's programs, in SPDX 2.3. Written here, since scanners put the time and a random id into theirs."""
import hashlib
import json
import platform
import re
import urllib.parse
from pathlib import Path
from typing import Any

import notices
import oci_index
import target

MAINSTAY = "SPDXRef-mainstay"
UNKNOWN = {"downloadLocation": "NOASSERTION", "filesAnalyzed": False}


def describe(package: notices.Package) -> dict[str, Any]:
    """Scanners find Debian's advisories by `distro` and `upstream`, and those of another GCC by its CPE."""
    name, references = f"{urllib.parse.quote(package.name)}@{urllib.parse.quote(package.version)}", []
    if package.origin == "deb":
        system = platform.freedesktop_os_release()
        qualifiers = {"arch": package.arch, "distro": f"{system['ID']}-{system.get('VERSION_ID', 'unstable')}", "upstream": f"{package.source}@{package.source_version}"}
        purl = f"pkg:deb/{system['ID']}/{name}?{urllib.parse.urlencode(qualifiers)}"
        facts = {"supplier": "Organization: Debian", "sourceInfo": f"built from the source package {package.source} {package.source_version}"}
    else:
        purl = f"pkg:{package.origin}/{name}"
        facts = {"supplier": "NOASSERTION", "sourceInfo": f"the runtime of GCC {package.source_version}", "licenseDeclared": "GPL-3.0-or-later WITH GCC-exception-3.1"}
        references.append({"referenceCategory": "SECURITY", "referenceType": "cpe23Type", "referenceLocator": f"cpe:2.3:a:gnu:gcc:{package.source_version}:*:*:*:*:*:*:*"})
        if package.origin == "conda":
            purl += "?" + urllib.parse.urlencode({"build": package.build, "channel": package.maintainer, "subdir": package.arch})
            facts["supplier"] = f"Organization: {package.maintainer}"
    return {"SPDXID": f"SPDXRef-{package.origin}-" + re.sub(r"[^A-Za-z0-9.]", "-", package.name), "name": package.name, "versionInfo": package.version, **UNKNOWN,
            **facts, "externalRefs": [{"referenceCategory": "PACKAGE-MANAGER", "referenceType": "purl", "referenceLocator": purl}, *references]}


def relationship(one: str, kind: str, other: str, comment: str = "") -> dict[str, str]:
    return {"spdxElementId": one, "relationshipType": kind, "relatedSpdxElement": other, **({"comment": comment} if comment else {})}


def build(made: target.Target, version: str, epoch: int, out: Path, with_image: bool) -> Path:
    """`with_image`: the image and the command line are of this build too, not only a Debian package."""
    name = f"mainstay-agent-{version}-{'linux' if with_image else target.distribution()}-{made.arch}"
    packages: list[dict[str, Any]] = [{"SPDXID": MAINSTAY, "name": "mainstay", "versionInfo": version, "licenseDeclared": "Apache-2.0", **UNKNOWN}]
    relationships = [relationship("SPDXRef-DOCUMENT", "DESCRIBES", MAINSTAY)]
    linked = notices.linked(made.build)
    for package in notices.in_image(made.build) if with_image else linked:
        packages.append(describe(package))
        kind, comment = ("STATIC_LINK", "") if package in linked else ("CONTAINS", "only in the image")
        relationships.append(relationship(MAINSTAY, kind, packages[-1]["SPDXID"], comment))
    document = {"spdxVersion": "SPDX-2.3", "dataLicense": "CC0-1.0", "SPDXID": "SPDXRef-DOCUMENT", "name": name, "packages": packages,
                "creationInfo": {"created": oci_index.timestamp(epoch), "creators": [f"Tool: mainstay-package-{version}"]}, "relationships": relationships}
    document["documentNamespace"] = f"https://spdx.org/spdxdocs/{name}-{hashlib.sha256(oci_index.encode(document)).hexdigest()[:32]}"
    path = out / f"{name}.spdx.json"
    path.write_text(json.dumps(document, indent=2, sort_keys=True) + "\n", encoding="utf-8")
    return path
