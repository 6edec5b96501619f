"""A file means the same after import and export, order included. See `run`."""
import importlib
import itertools
import json
import os
import random
import subprocess
import sys
import unittest
from typing import Any

from harness import PATIENT, WAIT_S_MAX, Cluster, Stage

yaml = importlib.import_module("yaml")  # Debian has no types for it.
SEED = int(os.environ.get("TIERKV_SEED") or str(random.getrandbits(32)), 0)
ROUNDS = int(os.environ.get("TIERKV_ROUNDS", 15))
# No two of these are equal to Python, so that they can be names of one mapping.
BARE_NAMES = ["on", "no", "~", "80", "0644", "1.5", "0x1F", "2024-01-02", "12:30", "y", "plain", "a.b", "Z"]
BARE = [*BARE_NAMES, "Yes", "OFF", "True", "null", "1_000", "+1", "-0", ".5", "1.10", "1e3", "1.0e+3",
        "-.inf", "0b11", "0o7", "09", "1.2.3", "2001-12-14 21:59:43.10 -5", "2001-12-14t21:59:43Z",
        "two words", "é", "9007199254740993", "db:80", "$A", "a<%b%>"]
NAMES = ["off", "443", "k8s.io/name", "^/api/", "/v/2/x", "b", "a", "a-b", "é 😀", "#", "null", "n" * 200]
TEXTS = [*BARE, *NAMES, "", " ", "[1]", "[1, 2]", "{}", '{"a":1}', "a: b", "x\n", '"', "\\", '["no" ]',
         "\x7f\x85\u2028", "\t\0", "<<", "- x", "${HOME}"]
CONDITIONS = ("spring.config.activate.", "spring.profiles")
# Format flags, as src/document/flat/format_flags.h and settings.h define them.
FORMER, COMMON = 0x544B << 32, 0x544B << 32 | 1 << 31
LOOSE_WORDS = 1 << 23


def ordered(value: Any) -> Any:
    """Compares types and order too."""
    if isinstance(value, dict):
        return "mapping", [(ordered(name), ordered(member)) for name, member in value.items()]
    return [ordered(item) for item in value] if isinstance(value, list) else repr(value)


def meaning(text: str) -> Any:
    """The ordered() content of a YAML document, or None if it is invalid."""
    try:
        return ordered(yaml.safe_load(text))
    except yaml.YAMLError:
        return None


def flattened(value: Any, name: str = "") -> dict[str, Any]:
    """The properties of a document, in one spelling. A list is one property."""
    if not isinstance(value, dict):
        text = [*map(str, value)] if isinstance(value, list) else str(value)
        return {name[1:].lower().replace("-", ""): text}
    return {key: item for part in value for key, item in flattened(value[part], f"{name}.{part}").items()}


def properties_load(text: str) -> dict[str, Any]:
    document: dict[str, Any] = {}
    for name, value in (line.split("=") for line in text.splitlines()):
        if "[" in name:
            document.setdefault(name.partition("[")[0], []).append(value)
        else:
            document[name] = value
    return document


def activated(documents: list[Any], active: tuple[str, ...]) -> dict[str, Any]:
    """Spring's rule: of the documents whose conditions hold, the last one wins."""
    def holds(condition: Any) -> bool:
        if isinstance(condition, list):
            return any(map(holds, condition))
        return all((term.lstrip("!") in active) != term.startswith("!") for term in condition.split(" & "))

    result: dict[str, Any] = {}
    for document in map(flattened, documents):
        conditions = [document.pop(name) for name in list(document) if name.startswith(CONDITIONS)]
        if all(map(holds, conditions)):
            result.update(document)
    return result


class Writer:
    """Makes random documents, in the flow style that JSON and YAML share."""

    def __init__(self, dice: random.Random, is_yaml: bool) -> None:
        self.dice, self.is_yaml = dice, is_yaml

    def value(self, depth: int) -> str:
        kind = self.dice.randrange(6 if depth < 4 else 4)
        if kind < 2:
            return self.dice.choice(BARE if self.is_yaml else ["1.10", "1e3", "-0", "true", "null", "7"])
        if kind < 4:
            return self.string(self.dice.choice(TEXTS))
        if kind == 4:
            return f"[{', '.join(self.value(depth + 1) for _ in range(self.dice.randrange(4)))}]"
        return self.mapping(depth + 1, self.dice.randrange(5))

    def string(self, text: str) -> str:
        return json.dumps(text).replace("\\ud83d\\ude00", "😀").replace("\x7f", "\\u007f")

    def mapping(self, depth: int, n: int) -> str:
        names = [*map(self.string, NAMES), *(BARE_NAMES if self.is_yaml else map(self.string, BARE_NAMES))]
        return "{" + ", ".join(f"{name}: {self.value(depth)}" for name in self.dice.sample(names, n)) + "}"


class RoundTrip(unittest.TestCase):
    maxDiff = None
    stage: Stage
    cluster: Cluster

    @classmethod
    def setUpClass(cls) -> None:
        print(f"TIERKV_SEED={SEED}", flush=True)
        cls.stage = cls.enterClassContext(Stage("round-trip"))
        cls.cluster = Cluster(cls.stage, sys.argv[2], *PATIENT, names=["node1"])

    def setUp(self) -> None:
        self.dice = random.Random(SEED)
        self.prefix = self.id().rpartition(".")[2] + "/"
        self.said = ""

    def tierkv(self, *arguments: str, code: int = 0) -> str:
        command = [os.path.abspath(sys.argv[1]), "-e", self.cluster.nodes[0].address, "-t", f"{WAIT_S_MAX}s"]
        result = subprocess.run([*command, *arguments], cwd=self.stage.folder, env=self.stage.environment,
                                capture_output=True, encoding="utf-8")
        self.said = result.stderr
        self.assertEqual(result.returncode, code, self.said)
        return result.stdout

    def publish(self, name: str, text: str) -> Any:
        (self.stage.folder / name).write_text(text, encoding="utf-8")
        return json.loads(self.tierkv("import", name, "--into", self.prefix, "--delete", "--json"))

    def export(self, kind: str) -> str:
        return self.tierkv("export", self.prefix, "--format", kind)

    def render(self, name: str) -> str:
        self.tierkv("render", self.prefix, "--to", name, "--cache", self.prefix[:-1])
        return (self.stage.folder / name).read_text(encoding="utf-8")

    def test_random_yaml_means_the_same_to_pyyaml(self) -> None:
        writer = Writer(self.dice, True)
        for _ in range(ROUNDS):
            text = "\n---\n".join(writer.mapping(0, 12) for _ in range(self.dice.choice([1, 1, 3, 11])))
            self.publish("in.yaml", text)
            found = self.render("out.yaml")
            after, before = (ordered(list(yaml.safe_load_all(one))) for one in (found, text))
            self.assertEqual(after, before, text)
            self.assertEqual(self.export("yaml"), found)
            self.tierkv("diff", "in.yaml", "--into", self.prefix)

    def test_random_json_means_the_same_to_python(self) -> None:
        writer = Writer(self.dice, False)
        for _ in range(ROUNDS):
            text = writer.mapping(0, 20)
            self.publish("in.json", text)
            self.assertEqual(ordered(json.loads(self.export("json"))), ordered(json.loads(text)), text)

    def test_merged_names_stand_where_they_came_first(self) -> None:
        text = "base: &base {z: 1, m: no, a: 3}\nown:\n  <<: *base\n  k: 4\n  m: 5\n"
        self.publish("in.yaml", text)
        self.assertEqual(ordered(yaml.safe_load(self.export("yaml"))), ordered(yaml.safe_load(text)))

    def test_a_type_that_json_lacks_is_refused(self) -> None:
        for value in ("[1, no]", "0644", "12:30", "1_000", ".inf", "0x1F"):
            self.publish("in.yaml", f"a: {value}\n")
            self.tierkv("render", self.prefix, "--to", "lacking.json", code=1)
            self.assertIn('"a" has a form of YAML that JSON lacks', self.said)
        texts = ["2024-01-02", "8080:80", "3fa9", "10d", "${A}"]
        self.publish("in.yaml", "l:\n" + "".join(f"- {text}\n" for text in texts))
        self.assertEqual(json.loads(self.export("json")), {"l": texts})

    def test_placeholders_keep_their_quotes_or_their_lack_of_them(self) -> None:
        text = "\n".join([
            "port: ${N}", 'label: "${N}"', "token: __N__", "${N}: name", "list:", "- ${N}", '- "${N}"',
            "- no", "- {a: b}", "- k: ${N}", "  ${N}:", "  - - 1${N}", "    - []",
            "deep:", "  ${N}:", "    a: 1", ""])
        self.publish("in.yaml", text)
        found = self.render("out.yaml")
        for number in ("${N}", "31"):
            after, before = (yaml.safe_load(one.replace("${N}", number).replace("__N__", number))
                             for one in (found, text))
            self.assertEqual(ordered(after), ordered(before), found)
        self.assertEqual(self.publish("in.yaml", found)["keys"], 0)
        for value in ("${A}: b", "${A} #b", "${A}\nb: 1", "*${A}", "${A} "):
            self.tierkv("put", self.prefix + "port", value)
            self.assertEqual(yaml.safe_load(self.export("yaml"))["port"], value)

    def test_ruby_in_yaml_stays_ruby(self) -> None:
        shared = ("""  pool: <%= ENV.fetch("THREADS") { 5 } %>\n"""
                  """  password: '<%= ENV["P"] %>'\n  :mode: :fast\n""")
        self.publish("in.yaml", f"default: &default\n{shared}production:\n  <<: *default\n")
        self.assertEqual(self.render("out.yaml"), f"default:\n{shared}production:\n{shared}")
        self.stage.write("in.yaml", 'a: <%= "x #{b}" %>\n')
        self.tierkv("import", "in.yaml", "--into", self.prefix, code=6)

    def test_ruby_in_lists_and_blocks_gets_no_escapes(self) -> None:
        code = '<%= ENV["A"] %>'
        text = "\n".join([
            f"hosts: ['{code}', b]", "mixed:", "  - <%= port %>", f"  - name: '{code}'",
            f"city: 'Zürich {code}'", "both: >-", f"  it's {code}",
            "tls:", "  key: |", f"    {code}", "", "      # more", "---", "last: |",
            f"  {code}", ""])
        self.publish("in.yaml", text)
        found = self.render("out.yaml")
        self.assertEqual(found.count(code), text.count(code), found)
        self.assertEqual(list(yaml.safe_load_all(found)), list(yaml.safe_load_all(text)), found)
        self.assertEqual(self.publish("in.yaml", found)["keys"], 0)
        for value in (" <%\n", "\n<%", "<%\n\n", "<%\n ", "<%\n \n", "<%\r\n", "<%\n\tb", "<%\n---\nb: 1"):
            self.tierkv("put", self.prefix + "city", value)
            self.assertEqual(next(yaml.safe_load_all(self.export("yaml")))["city"], value)

    def test_a_replaced_placeholder_means_what_it_means_in_the_source(self) -> None:
        forms = ("'X'", '"X"', "'it''s X'", '"\\"X\\n"', "|-\nINX", ">-\nINa\nINX", "|\nINX\n\nIN\tb",
                 "|+\nINX\n", "|2\nIN X", "['X', \"X\", no]")
        places = (("a: ", 2), ("a:\n  b: ", 4), ("a:\n- ", 2), ("a:\n- b: ", 4), ("a:\n- - ", 4))
        sources = [place + form.replace("IN", " " * indent) for form in forms for place, indent in places]
        sources += ["'X': 1", "'X':\n  b: 1", "a: [{'X': 1}]", "a: [X]", "a:\n- X\n- [X]"]
        for placeholder in ("${PW}", "<%= pw %>", "$PW", "@pw@", "__PW__"):
            texts = [source.replace("X", placeholder) + "\n" for source in sources
                     if not source.startswith("'") or placeholder in ("${PW}", "<%= pw %>")]
            texts = [text for text in texts if meaning(text) is not None]
            self.publish("in.yaml", "---\n".join(texts))
            found = self.render("out.yaml")
            self.assertEqual(self.publish("in.yaml", found)["keys"], 0)
            for before, after in zip(texts, found.split("---\n"), strict=True):
                for secret in ("a\\tb", 'a"b', "a'b", "a, b", "31"):
                    if (wanted := meaning(before.replace(placeholder, secret))) is not None:
                        self.assertEqual(meaning(after.replace(placeholder, secret)), wanted, after)

    def test_ruby_over_several_lines_stays_so_in_a_list(self) -> None:
        text = 'a:\n  - |\n    <%= x = "a" # first\n        x + \'b\' %>\n'
        self.publish("in.yaml", text)
        self.assertEqual(self.render("out.yaml"), text)

    def test_ruby_that_an_import_would_change_is_refused(self) -> None:
        deep = "".join(" " * i + "a:\n" for i in range(17)) + " " * 17
        for text in ("a:\n- <%= x = 1\n  x %>", "a: >\n  <%= x\n  y %>", 'a: "<%= \'a\\tb\' %>"',
                     "a: '<%= x || '' %>'", "a: [<%= f(1, 2) %>]", "# <% x = 1 %>\na: <%= x %>",
                     "a: <%= 'x,\n  y' %>", "a: >\n  <%= x # a,\n  y %>",
                     "a: é\n# <% end %>", "a: 1\n  <% if x %>\nb: 2\n  <% end %>",
                     "<% if x %>\na: 1\n<% end %>", "'${A}':\n  ${B}: 1", deep + "b: '${A}'"):
            self.stage.write("in.yaml", text + "\n")
            self.tierkv("import", "in.yaml", "--into", self.prefix, code=6)
            self.assertIn("tierkv put KEY < FILE", self.said, text)
        for text in ("é: 😀\r\n# url: <%= ENV['URL'] %>\r\nb: <%= b %>", "left: '<%='\nright: '%>'",
                     "a: <% if x %>1<% else %>2<% end %>", "a: '<%thread> %msg'", deep + 'b: "${A}"',
                     'a: <%= ENV.fetch("A",\n  "b") %>', "a: >-\r\n  <%=\r\n  x\r\n  %>"):
            self.publish("in.yaml", text + "\n")
            self.assertEqual(meaning(self.export("yaml")), meaning(text))

    def test_ruby_that_indents_its_output_keeps_its_column_or_is_refused(self) -> None:
        code = '<%= ENV["KEY"].gsub("\\n", "\\n    ") %>'
        for text in (f"a:\n    b: |\n        {code}", f"a:\n  b: >\n    {code}", f"a:\n- |\n  {code}",
                     f"a: &a\n  b: |\n    {code}\nc:\n  d: *a", f"a:\n    b: {code}",
                     "a:\n    <%= x.to_yaml.indent(4) %>", "a: |\n    <%= 'x\n    y' %>"):
            self.stage.write("in.yaml", text + "\n")
            self.tierkv("import", "in.yaml", "--into", self.prefix, code=6)
            self.assertIn("depends on its column", self.said, text)
        for text in (f"a:\n  b: |\n    {code}\n", f"a:\n  - |\n    x\n      {code}\n",
                     'a: <%= ENV["A"].split("\\n").first %>\n'):
            self.publish("in.yaml", text)
            self.assertEqual(self.export("yaml"), text)
        self.publish("in.yaml", "a:\n    b: |\n        <%= ENV['A'] %>\n")

    def test_properties_come_back_as_they_were(self) -> None:
        text = "a/b/1/c=1\nnothing=null\nlist=[1, 2]\nmap={}\n"
        self.publish("in.properties", text)
        self.assertEqual(self.export("properties"), text)

    def test_a_change_of_order_is_a_change(self) -> None:
        first = self.publish("in.properties", "z=1\nm=2\na=3\n")["revision"]
        self.stage.write("in.properties", "m=2\na=3\nz=1\n")
        told = f"~ {self.prefix}z\tonly its order\n"
        self.assertEqual(self.tierkv("diff", "in.properties", "--into", self.prefix, code=1), told)
        self.assertEqual(self.tierkv("import", "in.properties", "--into", self.prefix, "--dry-run"), told)
        self.assertEqual(self.publish("in.properties", "m=2\na=3\nz=1\n"), {"keys": 1, "revision": first + 1})
        self.assertEqual(self.render("out.properties"), "m=2\na=3\nz=1\n")
        self.assertEqual(self.tierkv("diff", self.prefix, "--revision", str(first), code=1), told)
        self.tierkv("rollback", "--prefix", self.prefix, str(first))
        self.assertEqual(self.export("properties"), "z=1\nm=2\na=3\n")

    def test_a_new_name_changes_one_key_and_put_keeps_the_place(self) -> None:
        lines = [f"k{i}: no\n" for i in self.dice.sample(range(1000), 300)]
        self.publish("in.yaml", "".join(lines))
        lines.insert(self.dice.randrange(301), "new: 1\n")
        self.assertEqual(self.publish("in.yaml", "".join(lines))["keys"], 1)
        self.tierkv("put", self.prefix + "new", "2")
        self.tierkv("put", self.prefix + "added", "3")
        self.assertEqual(self.export("yaml"), "".join(lines).replace("new: 1", "new: 2") + "added: 3\n")

    def test_keys_without_a_note_come_as_before(self) -> None:
        for name, value in (("b", '["no"]'), ("a", "no"), ("c/", "")):
            self.tierkv("put", self.prefix + name, value)
        self.assertEqual(self.export("yaml"), 'a: "no"\nb: ["no"]\n')
        self.tierkv("del", self.prefix + "c/")
        self.assertEqual(self.publish("in.json", '{"a": "no", "b": ["no"]}')["keys"], 0)

    def test_a_list_that_is_put_means_what_json_says(self) -> None:
        self.publish("in.yaml", "plain: [DE, FR]\nbare: [DE, NO]\nage: '1'\n")
        for text in ('[ "DE", "NO" ]', '["DE", "NO"]', '[\n  "DE",\n  "NO"\n]\n'):
            for name in ("plain", "bare", "age"):
                self.tierkv("put", self.prefix + name, text)
            for kind in ("yaml", "json"):
                self.assertEqual(list(yaml.safe_load(self.export(kind)).values()), [["DE", "NO"]] * 3)
                self.assertEqual(self.said, "")
        self.tierkv("put", self.prefix + "bare", "NO")
        self.assertEqual(yaml.safe_load(self.export("yaml"))["bare"], "NO")
        self.publish("in.yaml", "list: '1'\n")
        self.stage.run("env", "VISUAL=printf [2] >", os.path.abspath(sys.argv[1]),
                       "-e", self.cluster.nodes[0].address, "edit", self.prefix + "list")
        self.assertEqual(self.export("yaml"), "list: [2]\n")

    def test_references_follow_the_names_of_a_folder(self) -> None:
        self.stage.write("in.env", "host=db\nURL=${host}/$host/${OUTER:-$host}/$URL\n")
        self.tierkv("import", "in.env", "--into", self.prefix + "db/")
        self.assertEqual(self.render("out.env"),
                         'DB_HOST=db\nDB_URL="${DB_HOST}/$DB_HOST/${OUTER:-$DB_HOST}/$URL"\n')

    def test_env_means_the_same_to_sh(self) -> None:
        self.publish("in.env", "\n".join([
            "Z=db", 'URL="x://${Z}/\\"a\\""', "http_proxy=$Z:80", "HTTP_PROXY='$Z'", 'B="it\'s\\$ecret"',
            "A=${NONE:-${Z}}  # $(comment)", 'E="\\${Z}"', ""]))
        self.assertEqual(self.render("out.env"), self.export("env"))
        self.assertEqual(*(self.stage.run("sh", "-ac", f". ./{name}; env | sort")
                           for name in ("in.env", "out.env")))
        self.assertEqual(self.tierkv("exec", self.prefix, "--", "printenv", "http_proxy"), "db:80\n")

    def test_exec_expands_references_as_sh_does(self) -> None:
        words = [f"${{{name}{colon}{sign}<${{H}}${{U:-u}}>}}$H"
                 for name in "HEU" for colon in ("", ":") for sign in "-+"]
        words += ["${H:?no}", "${E?no}", "${PATH}}", "${V0}"]
        lines = [f'V{i}="{word}"\n' for i, word in enumerate(words)]
        self.publish("in.env", "".join(["H=db\nE=\nT='${H}'\nW=${T}\n", *lines]))
        names = ["T", "W", *(f"V{i}" for i in range(len(words)))]
        self.assertEqual(self.tierkv("exec", self.prefix, "--", "printenv", *names),
                         self.stage.run("sh", "-ac", '. ./in.env; printenv "$@"', "sh", *names))
        self.tierkv("render", self.prefix, "--to", "references.json", code=1)
        self.stage.write("template", "{{W}}")
        self.tierkv("render", self.prefix, "--to", "references.txt", "--template", "template", code=1)

    def test_exec_refuses_references_without_a_fit_value(self) -> None:
        doubling = "A0=xx\n" + "".join(f"A{i + 1}=${{A{i}}}${{A{i}}}\n" for i in range(40))
        for text, cause in (("A=${UNSET}\n", "A refers to UNSET"), ("E=\nA=${E:?}\n", "A refers to E"),
                            (doubling, "too much text")):
            self.publish("in.env", text)
            self.tierkv("exec", self.prefix, "--", "true", code=1)
            self.assertIn(cause, self.said)

    def sourced(self, *names: str) -> list[str]:
        self.render("out.env")
        return self.stage.run("sh", "-ac", 'word=outer; . ./out.env; printenv "$@"', "sh", *names).split()

    def test_a_doubtful_dollar_is_refused_and_the_advice_works(self) -> None:
        for value in ('"^${H}$"', "$HOME/bin", "pa$word@${H}", "$2b$10$x", "a$$", "$(id)", "a`id`",
                      '"${H}\\$x"', "${H%b}", "$((1))", "pa\\$word"):
            self.stage.write("in.env", f"H=db\nA={value}\n")
            self.tierkv("import", "in.env", "--into", self.prefix, code=6)
            self.assertRegex(self.said, "line 2: A has a \\$.*'single quotes'")
            self.publish("in.env", f"H=db\nA='{value}'\n")
            self.assertEqual(self.tierkv("exec", self.prefix, "--", "printenv", "A"), value + "\n")
        self.publish("in.env", "H=db\nEND='$'\nA=\"^${H}${END}\"\nB=5$\n")
        self.assertEqual(self.tierkv("exec", self.prefix, "--", "printenv", "A", "B"), "^db$\n5$\n")

    def test_stored_loose_words_stay_text(self) -> None:
        self.publish("in.env", "H=db\nU=${H}\n")
        self.store({"U": ("pa$word@${H}/$H", self.stored()["U"][1] | LOOSE_WORDS)})
        self.assertEqual(self.sourced("U"), ["pa$word@db/db"])
        self.assertEqual(self.tierkv("exec", self.prefix, "--", "printenv", "U"), "pa$word@db/db\n")

    def test_the_file_alone_decides_what_is_a_reference(self) -> None:
        self.store({"N": ("${word}", 0)})
        for quote, meaning in (("", "outer"), ("'", "${word}"), ('"', "outer")):
            self.publish("in.env", f"N={quote}${{word}}{quote}\n")
            self.assertEqual(self.sourced("N"), [meaning])

    def test_lower_case_comes_in_both_spellings(self) -> None:
        self.publish("in.env", "db_host=a\nproxy=b\nPROXY=c\n")
        names = ["db_host", "DB_HOST", "proxy", "PROXY"]
        self.assertEqual(self.sourced(*names), ["a", "a", "b", "c"])
        self.tierkv("put", "base/db/host", "earlier")
        values = self.tierkv("exec", "base", self.prefix, "--", "printenv", *names)
        self.assertEqual(values, "a\nearlier\nb\nc\n")
        self.tierkv("exec", self.prefix, "--keep-case", "--", "printenv", "DB_HOST", code=1)

    def test_a_tag_that_would_be_lost_is_refused(self) -> None:
        self.stage.write("in.yaml", "a: [!!float 1]\n")
        self.tierkv("import", "in.yaml", "--into", self.prefix, code=6)
        self.assertIn("line 1: a would lose the tag !!float", self.said)

    def stored(self) -> dict[str, tuple[str, int]]:
        return {row["key"].removeprefix(self.prefix): (row["value"], int(row.get("flags", 0)))
                for row in json.loads(self.tierkv("export", self.prefix))["keys"]}

    def store(self, keys: dict[str, tuple[str, int]]) -> None:
        for name, (value, flags) in keys.items():
            self.cluster.nodes[0].api("PUT", f"/key/{self.prefix}{name}?flags={flags}", value.encode())

    def test_an_import_writes_the_wide_layout(self) -> None:
        self.publish("in.yaml", 'v: "1.10"\nk8s.io/name: no\na: 1\n')
        self.assertEqual({flags >> 46 for _, flags in self.stored().values()}, {0x6B})

    def test_keys_of_the_former_layout_are_written_once(self) -> None:
        text = 'v: "1.10"\nb:\n  "k8s.io/name": web\na: no\n'
        self.store({"v": ("1.10", FORMER | 1), "b/k8s.io/name": ("web", FORMER | 4), "a": ("no", FORMER | 2)})
        self.stage.write("in.yaml", text.replace('"1.10"', "1.10"))
        self.assertEqual(self.tierkv("diff", "in.yaml", "--into", self.prefix, code=1),
                         f"~ {self.prefix}v\tonly its type or nesting\n")
        self.stage.write("in.yaml", text)
        self.tierkv("diff", "in.yaml", "--into", self.prefix)
        self.assertEqual(self.publish("in.yaml", text)["keys"], 3)
        self.assertEqual(self.publish("in.yaml", text)["keys"], 0)
        self.assertEqual(self.export("yaml"), text)

    def test_keys_of_the_common_layout_stay_as_they_are(self) -> None:
        text = 'v: "1.10"\na: no\n'
        self.store({"v": ("1.10", COMMON | 1000 << 7 | 1), "a": ("no", COMMON | 2000 << 7 | 2)})
        self.assertEqual(self.publish("in.yaml", text)["keys"], 0)
        self.tierkv("diff", "in.yaml", "--into", self.prefix)
        self.assertEqual(self.publish("in.yaml", "new: no\n" + text)["keys"], 1)
        self.assertEqual(self.export("yaml"), "new: no\n" + text)
        self.stage.write("in.yaml", 'new: no\na: no\nv: "1.10"\n')
        self.assertRegex(self.tierkv("diff", "in.yaml", "--into", self.prefix, code=1),
                         rf"^~ {self.prefix}[av]\tonly its order\n$")

    def test_a_new_reference_brings_the_order_along(self) -> None:
        self.store({"Z": ("1", 0), "Y": ("2", 0)})
        self.publish("in.env", "Z=1\nY=2\nA=${Z}\n")
        self.assertEqual(self.sourced("A"), ["1"])

    def test_a_key_without_a_note_has_no_order_that_differs(self) -> None:
        text = 'z: 1\nv: "2"\na: 3\n'
        self.publish("in.yaml", text)
        self.tierkv("del", self.prefix + "z")
        self.tierkv("put", self.prefix + "z", "1")
        self.tierkv("diff", "in.yaml", "--into", self.prefix)
        self.tierkv("del", self.prefix + "v")
        self.tierkv("put", self.prefix + "v", "2")
        self.assertEqual(self.tierkv("diff", "in.yaml", "--into", self.prefix, code=1),
                         f"~ {self.prefix}v\tonly its type or nesting\n")
        self.publish("in.yaml", text)
        self.assertEqual(self.export("yaml"), text)

    def test_put_keeps_the_slash_in_a_name(self) -> None:
        self.publish("in.yaml", "k8s.io/name: a\nb: 1\n")
        self.tierkv("put", self.prefix + "k8s.io/name", "c")
        self.assertEqual(self.export("yaml"), '"k8s.io/name": c\nb: 1\n')

    def overlaid(self, *texts: str, kind: str = "yaml", code: int = 0) -> str:
        prefixes = [f"{self.prefix}{i}/" for i in range(len(texts))]
        for prefix, text in zip(prefixes, texts):
            self.stage.write(f"in.{kind}", text)
            self.tierkv("import", f"in.{kind}", "--into", prefix, "--delete")
        return self.layers_render(len(texts), kind, code=code)

    def layers_render(self, n: int, kind: str, *options: str, code: int = 0) -> str:
        name = f"{self.prefix[:-1]}.{kind}"
        self.tierkv("render", *(f"{self.prefix}{i}/" for i in range(n)), "--to", name, *options, code=code)
        return (self.stage.folder / name).read_text(encoding="utf-8") if code == 0 else ""

    def test_random_overlays_mean_what_their_files_do_under_all_profiles(self) -> None:
        conditions = ["spring.config.activate.on-profile: a", "spring.config.activate.on-profile: b",
                      "spring: {config: {activate: {on-profile: a}}}", "spring: {profiles: b}",
                      "spring.profiles: [a, b]", "spring.config: {activate.onProfile: a & !b}",
                      "spring.config.activate: {on-cloud-platform: kubernetes}",
                      "spring.config.activate: {on-cloud-platform: kubernetes, on-profile: a}"]
        fields = [["port: N"], ["db: {max-size: N}", "db.maxSize: N", "db: N"],
                  ["l: [N]", "l: [N, 0]"], ["xN: 1"]]

        def document(condition: str) -> str:
            lines = [self.dice.choice(one) for one in self.dice.sample(fields, self.dice.randint(1, 2))]
            return "\n".join([condition, *lines, ""]).replace("N", str(self.dice.randrange(1000)))

        for number in range(ROUNDS):
            chosen = self.dice.sample(conditions, 2)
            if number % 3 == 2:
                chosen = ["spring.main.banner-mode: log"]  # No document has a condition
            files = [self.dice.choices(["", *chosen], k=self.dice.choice([1, 1, 3, 5])) for _ in range(3)]
            self.dice.choice(files)[-1] = chosen[0]
            texts = ["---\n".join(map(document, file)) for file in files]
            before = list(yaml.safe_load_all("---\n".join(texts)))
            nested = list(yaml.safe_load_all(self.overlaid(*texts)))
            dotted = [*map(properties_load, self.layers_render(3, "properties").split("#---\n"))]
            for active in itertools.product(["", "a"], ["", "b"], ["", "kubernetes"]):
                self.assertEqual(activated(nested, active), activated(before, active), texts)
                self.assertEqual(activated(dotted, active), activated(before, active), texts)

    def test_a_key_spring_does_not_split_the_values_of_a_chart(self) -> None:
        base = "spring: {a: 1}\nreplicas: 1\nannotations:\nimage: {tag: x}\n"
        found = self.overlaid(base, "replicas: 5\nannotations: {team: shop}\nimageTag: z\n")
        self.assertEqual(yaml.safe_load(found), {"spring": {"a": 1}, "replicas": 5, "image": {"tag": "x"},
                                                 "annotations": {"team": "shop"}, "imageTag": "z"})
        self.assertEqual(self.said, "")

    def test_only_contested_names_follow_the_merged_document(self) -> None:
        found = self.overlaid("spring.a: 1\nport: 1\ningress: false\n", "port: 2\ningress: {host: h}\n")
        merged = "spring.a: 1\nport: 2\ningress:\n  host: h\n"
        self.assertEqual(found, merged + "---\ningress: false\n---\ningress:\n  host: h\n")

    def test_random_single_documents_suit_spring_and_a_reader_of_the_first(self) -> None:
        fields = [["port: N"],
                  ["db: {max-size: N}", "db.maxSize: N", "db: N", "db: {x: {z: N}}", "db: {x: N}"],
                  ["l: [N]", "l: [N, 0]", "l: {k: N}", "L: [N]"], ["a-b: N", "aB: N", "a: {b: N}"]]
        for _ in range(ROUNDS):
            lines = [[self.dice.choice(one) for one in self.dice.sample(fields, 3)] for _ in range(3)]
            self.dice.choice(lines).append("spring: {a: 1}")
            texts = ["\n".join([*one, ""]).replace("N", str(i)) for i, one in enumerate(lines)]
            found = list(yaml.safe_load_all(self.overlaid(*texts)))
            self.assertEqual(activated(found, ()), activated([*map(yaml.safe_load, texts)], ()), texts)
            merged = json.loads(self.layers_render(3, "json"))
            self.assertEqual(ordered(found[0]), ordered(merged), texts)

    def test_imports_and_included_profiles_of_all_layers_stay(self) -> None:
        for kind, forms in (("yaml", ["spring: {G: {L: V}}", "spring.G.L: [V]", "Spring.G: {L: V}"]),
                            ("properties", ["spring.G.L=V", "spring.G.L[0]=V", "spring.G[L].0=V"])):
            for group, leaf in (("config", "import"), ("profiles", "include")):
                for form in forms:
                    line = form.replace("G", group).replace("L", leaf) + "\n"
                    found = self.overlaid(line.replace("V", "first"), line.replace("V", "second"), kind=kind)
                    self.assertRegex(found, r"(?s)first.*---.*second")
        self.layers_render(2, "json", code=1)
        self.assertIn("spring.profiles.include", self.said)

    def test_an_import_keeps_its_place_among_the_layers(self) -> None:
        importing = "spring.config.import: x\n"
        self.assertEqual(self.overlaid(importing, "a: 2\n"), importing + "---\na: 2\n")
        self.assertEqual(self.overlaid("a: 1\n", importing), "a: 1\n" + importing)
        profiled = "a: 1\n---\nspring.profiles: p\nb: 1\n"
        self.assertEqual(self.overlaid(profiled, importing), profiled + "---\n" + importing)
        including = "spring.profiles.include: x\n"
        self.assertEqual(self.overlaid(including, "a: 2\n"), including + "a: 2\n")

    def test_a_patch_for_kustomize_is_refused(self) -> None:
        pod = "apiVersion: v1\nkind: Pod\nmetadata: {name: a}\n"
        whole = pod + "spec: {containers: [{name: c, image: i}]}\n"
        partial = pod + "spec: {containers: [{name: c, env: []}]}\n"
        last = self.overlaid(partial, whole)
        self.overlaid(whole, partial, code=1)
        self.assertEqual((self.stage.folder / f"{self.prefix[:-1]}.yaml").read_text(encoding="utf-8"), last)
        for patch in ("$patch: delete\n", "spec: {volumes: [{name: v, $patch: delete}]}\n"):
            self.overlaid(whole, pod + patch, code=1)
            self.assertIn("only kustomize obeys", self.said)

    def test_a_list_that_kustomize_would_merge_loses_something_only_on_request(self) -> None:
        def pod(containers: str) -> str:
            return f"apiVersion: v1\nkind: Pod\nmetadata: {{name: a}}\nspec: {{containers: [{containers}]}}\n"

        main, side = "{name: a, image: i, args: [x], env: [{name: X, value: v}]}", "{name: s, image: s}"
        base = "apiVersion: v1\nkind: Service\nmetadata: {name: a}\n---\n" + pod(f"{main}, {side}")
        for lossy in (main, f"{{name: a, image: j}}, {side}", f"{main.replace('X', 'Z')}, {side}", ""):
            self.overlaid(base, pod(lossy), code=1)
            self.assertIn('list "spec/containers", and drops', self.said, lossy)
            found = self.overlaid(base, pod("{$patch: replace}, " + lossy))
            self.assertEqual([*yaml.safe_load_all(found)][1], yaml.safe_load(pod(lossy)))
        self.overlaid(base, pod(f"{side}, {main.replace('[x]', '[z]').replace(': v', ': w')}"))
        self.assertEqual(self.said, "")
        self.overlaid(pod(f"{main}, {side}"), pod(main), code=1)
        for kind in ("json", "properties"):
            self.layers_render(2, kind, code=1)
            self.assertIn("and drops", self.said)

    def test_pairing_different_conditions_by_number_is_refused(self) -> None:
        text = "x: 1\n---\nspring.config.activate.on-profile: dev\nx: 2\n"
        self.stage.write("template", "{{---2/x}}")
        self.overlaid(text, text.replace("dev", "prod"))
        self.layers_render(2, "txt", "--template", "template", code=1)
        self.assertIn("document 2 of an overlay", self.said)
        self.overlaid(text, text.replace("2", "3"))
        self.assertEqual(self.layers_render(2, "txt", "--template", "template"), "3")

    def test_an_output_that_loses_an_import_or_a_profile_is_refused(self) -> None:
        self.stage.write("template", "text\n")
        for name in ("spring.config.import", "spring.profiles.include"):
            for value, code in (("ab", 1), ("a", 0), ("b, a", 0)):
                self.overlaid(f"{name}=a\n", f"{name}={value}\n", kind="properties")
                for output in (["env"], ["json"], ["txt", "--template", "template"]):
                    self.layers_render(2, *output, code=code)
                self.tierkv("exec", f"{self.prefix}0/", f"{self.prefix}1/", "--", "true", code=code)
                self.assertEqual(self.said.count(f"replaces an earlier {name}"), code)

    def test_a_separator_that_is_read_as_a_comment_is_named_where_it_matters(self) -> None:
        self.stage.write("in.properties", "spring.config.import=a\n#---\nx=1\n")
        self.tierkv("import", "in.properties", "--into", self.prefix, code=6)
        self.assertIn("read as a comment", self.said)
        self.publish("in.properties", "x=1\n#---\nspring.config.import=a\n#---\n")
        self.assertEqual(self.said, "")
        for text, is_named in (("x=1\n#---\nx=2\n", True), ("a=1\n#---\nx=1\nx=2\n", False)):
            self.stage.write("in.properties", text)
            self.tierkv("import", "in.properties", "--into", self.prefix, code=6)
            self.assertEqual("#--- in line 2 is read as a comment" in self.said, is_named, self.said)

    def test_an_overlay_that_only_has_dots_for_nesting_follows_its_base(self) -> None:
        base = "spring.a: 1\nserver:\n  port: 1\n"
        self.assertEqual(self.overlaid(base, "server.port: 2\n"), base + "---\nserver.port: 2\n")
        found = list(yaml.safe_load_all(self.overlaid(base, "server.port: 2\nreplicas: 5\n")))
        self.assertEqual(found[0]["replicas"], 5)
        self.assertEqual(activated(found, ())["server.port"], "2")

    def test_an_output_that_would_hide_a_document_is_refused(self) -> None:
        self.overlaid("a: 1\n---\nb: 2\nc: 3\n")
        self.tierkv("exec", self.prefix + "0/", "--", "true", code=1)
        for kind in ("env", "json"):
            self.layers_render(1, kind, code=1)
            self.assertIn('"---2/b" is in a further document', self.said)

    def test_a_respelled_property_leaves_the_overlay_in_force(self) -> None:
        for head in ("spring.application.name=shop\n", ""):
            base = f"{head}app.maxSize=1\nport=80\nl[0]=a\nl[1]=b\n"
            overlay = "app.max-size=2\nport=443\nl[0]=c\n"
            self.assertEqual(self.overlaid(base, overlay, kind="properties"),
                             f"{head}app.maxSize=1\n#---\n{overlay}")
        self.assertEqual(self.overlaid("a-b=1\n", "aB=2\n", "a-b=3\n", kind="properties"),
                         "aB=2\n#---\na-b=3\n")

    def test_properties_separate_documents_without_conditions(self) -> None:
        for head, first in (("spring.a: 1", "spring.a=1"), ("a: 1", "a=1"), ("spring: {a: 1}", "spring.a=1")):
            self.overlaid(f"{head}\nport: 1\nx: 1\n---\nx: 2\n", "port: 3\n")
            self.assertEqual(self.layers_render(2, "properties"),
                             f"{first}\n#---\nx=2\nport=3\n")
            self.assertEqual(self.tierkv("export", self.prefix + "0/", "--format", "properties"),
                             f"{first}\nport=1\n#---\nx=2\n")

    def test_properties_keep_their_documents_with_any_condition(self) -> None:
        for condition in ("spring.profiles=a", "spring.config.activate.on-profile=a"):
            self.assertEqual(self.overlaid(f"{condition}\nx=1\n#--- \ny=1\n", "y=2\n", kind="properties"),
                             f"{condition}\nx=1\n#---\ny=2\n")

    def test_a_slash_in_brackets_belongs_to_the_name(self) -> None:
        names = ["app.url[/a/b]", "cors.[/**].allowed-origins", "m[a[0]/1/b].c[/]"]
        text = "".join(f"{name}=x\n" for name in names)
        self.assertEqual(self.overlaid(text, kind="properties"), text)
        self.assertEqual(self.said, "")
        for kind in ("yaml", "json"):
            self.assertEqual(yaml.safe_load(self.layers_render(1, kind)), dict.fromkeys(names, "x"))

    def test_properties_replace_a_name_in_brackets_from_yaml(self) -> None:
        self.overlaid('app: {url: {"[/a/b]": 1}}\n')
        self.stage.write("in.properties", "app.url[/a/b]=2\n")
        self.tierkv("import", "in.properties", "--into", self.prefix + "1/")
        self.assertEqual(self.layers_render(2, "properties"), "app.url[/a/b]=2\n")

    def test_only_matching_brackets_hide_a_level(self) -> None:
        document = {"[a]": {"[b]": 1}, "[0,5)": {"l[]": 1}, "c]": {"d]": 1}}
        self.publish("in.json", json.dumps(document))
        self.assertEqual(self.said, "")
        self.assertEqual(json.loads(self.export("json")), document)
        self.stage.write("in.json", '{"a[": {"b]": 1}}')
        self.tierkv("import", "in.json", "--into", self.prefix, code=6)
        self.assertIn("has [ and ] in different names", self.said)

    def test_a_key_that_is_put_names_its_document(self) -> None:
        text = "x: 1\n---\nspring.profiles: a\nx: 2\n"
        self.overlaid(text)
        self.tierkv("put", self.prefix + "1/---2/x", "3")
        self.assertEqual(self.layers_render(2, "yaml"), text.replace("2", "3"))

    def test_kubernetes_objects_are_paired_by_kind_and_name(self) -> None:
        def manifest(*objects: str) -> str:
            form = "apiVersion: v1\nkind: {}\nmetadata:\n  name: {}\nspec: {}\n"
            return "---\n".join(form.format(*one.split()) for one in objects)

        base = manifest("Service a 1", "Pod a 1", "Pod b 1")
        self.assertEqual(self.overlaid(base, manifest("Pod b 2", "Pod c 2", "Service a 2")),
                         manifest("Service a 2", "Pod a 1", "Pod b 2", "Pod c 2"))
        self.assertEqual(self.overlaid(base, "spec: 2\n"), manifest("Service a 2", "Pod a 1", "Pod b 1"))
        self.assertEqual(self.overlaid(manifest("Pod a 1"), manifest("Pod b 2")), manifest("Pod b 2"))
        self.assertEqual(self.overlaid(manifest("Pod a 1"), manifest("Job a 2")),
                         manifest("Pod a 1", "Job a 2"))
        for kind, cause in (("Pod", "fits 2 earlier objects"), ("Job", "fits no earlier object")):
            self.overlaid(base, f"kind: {kind}\nspec: 2\n", code=1)
            self.assertIn(cause, self.said)

    def test_an_empty_value_yields_to_keys_below_it(self) -> None:
        self.publish("in.yaml", 'z: {}\nz-z: {}\non: []\nc: null\nb: ~\na:\ntext: "{}"\n')
        for name in ("z", "on", "c", "b", "a"):
            self.tierkv("put", f"{self.prefix}{name}/k", "1")
        filled = 'z:K\nz-z: {}\non:K\nc:K\nb:K\na:K\ntext: "{}"\n'.replace("K", "\n  k: 1")
        self.assertEqual(self.render("out.yaml"), filled)
        self.assertEqual(json.loads(self.export("json"))["on"], {"k": 1})
        self.tierkv("put", self.prefix + "text/k", "1")
        self.tierkv("render", self.prefix, "--to", "out.yaml", code=1)

    def test_a_filled_null_is_overlaid_as_a_map(self) -> None:
        self.overlaid("a: {i: 1}\nb: {i: 1}\n", "a: null\nb: []\n")
        for name in "ab":
            self.tierkv("put", f"{self.prefix}1/{name}/k", "2")
        self.assertEqual(yaml.safe_load(self.layers_render(2, "yaml")), dict.fromkeys("ab", {"i": 1, "k": 2}))

    def test_env_has_only_the_quotes_that_it_needs(self) -> None:
        bare = ["x://h/p?a=b", "*", "[::1]:80", "{a,b}", "^1.2", "!a!", "a~b", "a=~", "Zürich", "日本"]
        quoted = ["~", "a:~", "a\u00a0", *(f"a{c}b" for c in ' "#$&();<>\\`|')]
        written = [*bare, *(f"'{value}'" for value in quoted)]
        text = "".join(f"V{i}={value}\n" for i, value in enumerate(written))
        self.publish("in.env", text)
        self.assertEqual(self.render("out.env"), text)
        names = " ".join(f"V{i}" for i in range(len(written)))
        for shell in ("sh", "bash"):
            self.assertEqual(self.stage.run(shell, "-ac", f". ./out.env; printenv {names}").splitlines(),
                             bare + quoted)

    def test_the_key_of_a_skipped_file_is_not_deleted(self) -> None:
        folder = self.stage.folder / "skipping"
        (folder / ".git").mkdir(parents=True)
        (folder / "file").touch()
        (folder / "link").symlink_to("file")
        (folder / "linked").symlink_to(".git")
        os.mkfifo(folder / "pipe")
        kept = [".git/a", "link", "linked/a/b", "pipe"]
        for name in (*kept, "link2", ".gone"):
            self.tierkv("put", self.prefix + name, "1")
        self.tierkv("import", "skipping", "--into", self.prefix, "--delete", "--skip")
        self.assertEqual({key.removeprefix(self.prefix) for key in self.stored()}, {"file", *kept})
        self.tierkv("diff", "skipping", "--into", self.prefix, "--skip")

    def test_no_command_in_a_value_runs(self) -> None:
        self.publish("in.env", "A=1\nB='${A} $(echo ran)'\nC=${A}\n")
        self.tierkv("put", self.prefix + "C", "${A:-`echo ran`}")
        self.render("out.env")
        self.assertEqual(self.stage.run("sh", "-c", '. ./out.env; echo "$B" "$C"'),
                         "${A} $(echo ran) ${A:-`echo ran`}\n")


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], "-v", *sys.argv[3:]])
