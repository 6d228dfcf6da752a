"""Prints the name of every request field that the providers' SDKs can send. Reads their sources and calls nothing."""

import ast
import re
from importlib.util import find_spec
from pathlib import Path

# arguments that an SDK sends as headers
HEADERS = {"betas", "user_profile_id", "workspace_id"}


def source(package, file):
    return (Path(find_spec(package).origin).parent / file).read_text()


def fields(package, file, classes):
    found = [it for it in ast.parse(source(package, file)).body if isinstance(it, ast.ClassDef) and re.fullmatch(classes, it.name)]
    assert found, f"{package} has no {classes}"
    return {line.target.id for it in found for line in it.body if isinstance(line, ast.AnnAssign)}


names = fields("ollama", "_types.py", "ChatRequest|BaseGenerateRequest")
for package, file in [("openai", "chat/completion"), ("openai", "responses/response"), ("anthropic", "message"), ("anthropic", "beta/message")]:
    names |= fields(package, f"types/{file}_create_params.py", r"\w+CreateParams\w+")
converters = re.findall(r"def _GenerateContentConfig_to_.*?return to_object", source("google.genai", "models.py"), re.S)
assert converters, "google.genai has no converters"
names |= set(re.findall(r"setv\(\s*\w+,\s*\['(\w+)'", "".join(converters)))
print("\n".join(sorted(names - HEADERS)))
