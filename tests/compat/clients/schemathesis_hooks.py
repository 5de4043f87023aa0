"""Rules of the console's API that are documented in prose, which schemathesis cannot read.

Status 400 is correct for a request that breaks one. Any other rejection of a valid request fails.
"""
import base64
import json
import re

import schemathesis
from schemathesis.openapi.checks import RejectedPositiveData

# Timestamps are in milliseconds (`isUnixSeconds`).
UNIX_SECONDS = re.compile(r"0*[1-9][0-9]{8,9}")
# Deno's HTTP server accepts 64 KiB for the URL and the headers together.
URL_CHARS_MAX = 63 * 1024


def reject_constant(name):
    raise ValueError(f"{name} is not JSON")


def is_json(text):
    try:
        json.loads(text, parse_constant=reject_constant)
    except ValueError:
        return False
    return True


def is_utf8_text(data):
    try:
        return "\0" not in data.decode()
    except UnicodeDecodeError:
        return False


def value_of(case, field):
    """Returns a query parameter, or the part of the body at a path such as `offsets.0.offset`."""
    if field in case.query:
        return case.query[field]
    value = case.body
    for key in field.split("."):
        value = value[int(key) if isinstance(value, list) else key]
    return value


def breaks_described_rule(case, error):
    field = error.get("field", "")
    if case.path == "/schemas/decode" and field == "data":
        return not is_utf8_text(base64.b64decode(value_of(case, field)))
    if case.path == "/connectors/{name}/offsets" and field.endswith((".partition", ".offset")):
        return not is_json(value_of(case, field))
    if field == "planId":
        is_dry_run = str(case.query.get("dryRun")).lower() == "true"
        return not is_dry_run and "planId" not in case.body
    if "Unix time" in error["message"]:
        return UNIX_SECONDS.fullmatch(str(value_of(case, field))) is not None
    return False


@schemathesis.hook
def filter_failure(context, failure, case, response):
    """Returns whether the failure counts."""
    if response.status_code != 400:
        return True
    if not response.content:
        return len(response.request.url) <= URL_CHARS_MAX
    if not isinstance(failure, RejectedPositiveData):
        return True
    return not breaks_described_rule(case, response.json()["error"])
