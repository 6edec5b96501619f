# Backups, and their restore.

$ tierkv put app/color blue | revision > good && tierkv put app/color green && tierkv backup today.tierkv --history && \
    todays_tierkv && tierkv backup --check today.tierkv > /dev/null
exit 0
output revision N
output revision N
$ serve restored --restore today.tierkv && tierkv -e $other history app/color | awk '{ print $NF }' && \
    tierkv -e $other rollback --prefix app/ $(<good) && tierkv -e $other list
exit 0
output green
output blue
output 1 key, revision N
output app/color	blue
$ tierkv backup both.tierkv --history --revision $(<good)
exit 2
$ tierkv backup earlier.tierkv --revision $(<good) && serve earlier --restore earlier.tierkv && tierkv -e $other list
exit 0
output revision N
output app/color	blue
$ tierkv backup - > piped.tierkv && todays_tierkv && tierkv backup --check piped.tierkv > /dev/null
exit 0
$ head -c -1 today.tierkv > cut.tierkv && tierkv backup --check cut.tierkv
exit 6
$ tierkv del --prefix app/ && tierkv defragment > /dev/null
exit 0
output revision N
