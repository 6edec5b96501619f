# Turns a help text into a manual page. Variables: name, section, see_also, version, date.
#
# A help text has a line "Usage:", a summary, and then headings, paragraphs, examples and lists. An item of a list
# is an indented term and its explanation, which continues on lines that are indented further.

function escaped(text) {
    sub(/^ +/, "", text)
    sub(/ +$/, "", text)
    gsub(/\\/, "\\e", text)
    gsub(/-/, "\\-", text)
    gsub(/'/, "\\(aq", text)
    gsub(/`/, "\\(ga", text)
    return "\\&" text
}

# A term ends after an option's argument, before a sentence, or at a gap.
function term_length(line) {
    if (match(line " ", /^(-., )?--[^ ]+ ([A-Z][^ a-z]* )?/)) return RLENGTH
    if (match(line, / [A-Z][a-z]+[ ,]/) || match(line, /  /)) return RSTART
    return length(line)
}

function item(line,    n, term) {
    sub(/^ +/, "", line)
    n = term_length(line)
    term = substr(line, 1, n)
    gsub(/ +/, " ", term)
    print ".TP\n\\fB" escaped(term) "\\fR"
    if (substr(line, n + 1) ~ /[^ ]/) print escaped(substr(line, n + 1))
}

{ lines[NR] = $0 }

END {
    printf ".TH %s %s %s \"TierKV %s\" \"TierKV manual\"\n.nh\n.ad l\n", toupper(name), section, date, version
    summary = tolower(substr(lines[2], 1, 1)) substr(lines[2], 2)
    sub(/\.( .*)?$/, "", summary)
    print ".SH NAME\n" name " \\- " summary
    print ".SH SYNOPSIS\n" escaped(substr(lines[1], length("Usage: ")))
    print ".SH DESCRIPTION"
    for (i = 2; i <= NR; i++) {
        line = lines[i]
        if (line == "") continue
        if (lines[i - 2] ~ /^  -V, --version/ && line !~ /^[A-Za-z]+:$/) print ".SH USAGE"
        if (line ~ /^  (tierkv |[{])/) {
            print ".IP\n.EX"
            for (; lines[i] ~ /^  /; i++) print escaped(lines[i])
            print ".EE\n.nh"
            i--
        } else if (line ~ /^  [^ ]|^      --/) {
            item(line)
        } else if (lines[i - 1] == "" && line ~ /^[A-Z][A-Za-z ]*:?$/ && length(line) < 40) {
            sub(/:$/, "", line)
            print ".SH " toupper(line)
        } else {
            if (line ~ /^[^ ]/ && lines[i - 1] !~ /^[^ ]/) print ".PP"
            if (line ~ /^ +Default: /) print ".br"
            print escaped(line)
        }
    }
    print ".SH SEE ALSO\n" escaped(see_also) "\n.PP\nThe whole manual is in share/doc/tierkv/docs of the installation, usually below /usr."
}
