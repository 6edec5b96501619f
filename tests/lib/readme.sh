# shellcheck shell=bash
# For tests of an installation. The caller defines `fail`, and has a node on 127.0.0.1:8091.

# Runs the README's curl lines, and compares with the answers that stand behind them.
readme_lines() {
    local line answer expected n=0
    # shellcheck disable=SC2016 # The marks of a block of code
    while read -r line; do
        answer=$(eval "$line") || fail "failed: $line"
        expected='\{.*\}'
        [[ $line != *"# {"* ]] || expected=$(sed -E 's/.*# //; s/[][{}.]/\\&/g; s/[0-9]+/[0-9]+/g' <<<"$line")
        [[ $answer =~ ^$expected$ && $answer != *'"error"'* ]] || fail "$line: answered $answer"
        echo "$line: $answer"
        n=$((n + 1))
    done < <(sed -n '/^```sh$/,/^```$/p' README.md | grep '^curl ')
    ((n >= 5)) || fail "the README has only $n lines with curl"
}
