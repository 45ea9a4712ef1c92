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
    ($size) = /Content-Length: (\d+)/; 1 while length $body < $size and sysread(C, $body, $size, length $body);
    ($status, $text, $field) = answer(); $field .= "Content-Length: " . length("$text");
    syswrite(C, "HTTP/1.1 $status -\r\nConnection: close\r\n$field\r\n\r\n$text") }
  close C }"""
PLAIN_CLIENT = '[[client]]\nname = "c"\nto = "n1:80"\nprotocol = "http"\nevery = "300ms"\n'
CLIENT = PLAIN_CLIENT + 'largest_value = "500"\n'  # A request then fits one read.
ONE_KILL = ('[promises]\nanswer_within = "2s"\n'
            '[storm]\nlength = "4s"\nfaults = []\nscript = ["at 3s: kill n1 for 100ms"]\n')


def store(name="n1", at_start="", at_request=""):
    script = SERVER.replace("AT_START", at_start).replace("AT_REQUEST", at_request)
    return f"[[machine]]\nname = '{name}'\nready = 80\nprogram = '/usr/bin/perl'\narguments = ['-e', '''{script}''']\n"


# The machine db has the data, and gives a lease to whoever asks after the last one has run out.
LEASES = """if ($verb eq "LEASE") { $holder = $key if time >= $until; $until = time + %d if $holder eq $key;
return (200, $holder) }"""
FRONT = r"""sub db { socket(P, PF_INET, SOCK_STREAM, 0); connect(P, sockaddr_in(80, inet_aton("10.0.0.1")));
syswrite(P, shift); sysread(P, my $reply, 999); close P; $reply =~ / (\d+) .*?\r\n\r\n(.*)/s }
$me = "{{name}}"; $leader = (db("LEASE /$me HTTP/1.1\r\n\r\n"))[1];
return FOLLOWER if $leader ne $me; FLAW; return db($_)"""
REDIRECT = r'(307, "", "Location: http://$leader/$key\r\n")'
OWN_DATA = "s{ /}{ /$me}"  # With this flaw, a new leader has none of the data.


def pair(lease=2, follower=REDIRECT, flaw="", storm='faults = ["kill"]\n'):
    """Returns a scenario in which n1 or n2 leads, and the other takes over after about `lease` seconds."""
    front = store("n{{number}}", at_request=FRONT.replace("FOLLOWER", follower).replace("FLAW", flaw))
    client = CLIENT.replace('"n1:80"', '["n1:80", "n2:80"]').replace("300ms", "500ms")
    return f'{store("db", at_request=LEASES % lease)}{front}count = 2\n{client}[storm]\nmachines = "n*"\n{storm}'


def bash(script):
    """Returns arguments for bash. `ask HOST VERB KEY VALUE` sets $reply, and succeeds if its status is 200."""
    ask = r"""ask() { exec 3<>/dev/tcp/$1/80 || return; printf '%s /%s HTTP/1.1\r\n\r\n%s' $2 $3 $4 >/dev/shm/out
    cat /dev/shm/out >&3; reply=; read -r -d '' -t 1 reply <&3; [[ $reply = *" 200 "* ]]; }
    """
    return f"'-c', '''{ask}{script} '''"


def workload(script):
    return f"[[workload]]\nname = 'w'\nevery = '500ms'\nprogram = '/bin/bash'\narguments = [{bash(script)}]\n"
