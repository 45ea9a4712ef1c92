"""A key-value store over HTTP that is cheap to run, and into which a test can put a flaw."""

# It keeps a file for each key, and survives a kill. $again is true after a restart.
SERVER = r"""use Socket; $SIG{PIPE} = "IGNORE"; chdir "/srv"; $again = -e "ran"; mkdir "ran"; AT_START;
socket(L, PF_INET, SOCK_STREAM, 0); setsockopt(L, SOL_SOCKET, SO_REUSEADDR, 1);
bind(L, sockaddr_in(80, INADDR_ANY)); listen(L, 50);
sub answer {
  AT_REQUEST;
  return open(F, "<k$key") ? (200, <F>) : 404 if $verb eq "GET";
  unlink("k$key"), return 200 if $verb eq "DELETE";
  open(F, ">new") && syswrite(F, $body) && rename("new", "k$key") ? 200 : 500 }
while (accept(C, L)) {
  if (sysread(C, $_, 999) and ($verb, $key, $body) = m{^(\w+) /(\S*).*?\r\n\r\n(.*)}s) {
    ($status, $text) = answer();
    syswrite(C, "HTTP/1.1 $status -\r\nConnection: close\r\nContent-Length: " . length("$text") . "\r\n\r\n$text") }
  close C }"""
CLIENT = '[[client]]\nname = "c"\nto = "n1:80"\nprotocol = "http"\nevery = "300ms"\n'
ONE_KILL = ('[promises]\nanswer_within = "2s"\n'
            '[storm]\nlength = "4s"\nfaults = []\nscript = ["at 3s: kill n1 for 100ms"]\n')


def store(name="n1", at_start="", at_request=""):
    script = SERVER.replace("AT_START", at_start).replace("AT_REQUEST", at_request)
    return f"[[machine]]\nname = '{name}'\nready = 80\nprogram = '/usr/bin/perl'\narguments = ['-e', '''{script}''']\n"


def bash(script):
    """Returns arguments for bash. `ask HOST VERB KEY VALUE` sets $reply, and succeeds if its status is 200."""
    ask = r"""ask() { exec 3<>/dev/tcp/$1/80 || return; printf '%s /%s HTTP/1.1\r\n\r\n%s' $2 $3 $4 >/dev/shm/out
    cat /dev/shm/out >&3; reply=; read -r -d '' -t 1 reply <&3; [[ $reply = *" 200 "* ]]; }
    """
    return f"'-c', '''{ask}{script} '''"


def workload(script):
    return f"[[workload]]\nname = 'w'\nevery = '500ms'\nprogram = '/bin/bash'\narguments = [{bash(script)}]\n"
