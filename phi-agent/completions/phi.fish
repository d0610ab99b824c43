# Print an optspec for argparse to handle cmd's options that are independent of any subcommand.
function __fish_phi_global_optspecs
    string join \n json socket= h/help V/version
end

function __fish_phi_needs_command
    # Figure out if the current invocation already has a command.
    set -l cmd (commandline -opc)
    set -e cmd[1]
    argparse -s (__fish_phi_global_optspecs) -- $cmd 2>/dev/null
    or return
    if set -q argv[1]
        # Also print the command, so this can be used to figure out what it is.
        echo $argv[1]
        return 1
    end
    return 0
end

function __fish_phi_using_subcommand
    set -l cmd (__fish_phi_needs_command)
    test -z "$cmd"
    and return 1
    contains -- $cmd[1] $argv
end

complete -c phi -n "__fish_phi_needs_command" -l socket -d 'Socket of the local agent [default: the same as for `phi run`]' -r -F
complete -c phi -n "__fish_phi_needs_command" -l json -d 'Print JSON'
complete -c phi -n "__fish_phi_needs_command" -s h -l help -d 'Print help'
complete -c phi -n "__fish_phi_needs_command" -s V -l version -d 'Print version'
complete -c phi -n "__fish_phi_needs_command" -f -a "status" -d 'Show the health of the cluster, a member or a service'
complete -c phi -n "__fish_phi_needs_command" -f -a "members" -d 'List all members, unhealthy ones first'
complete -c phi -n "__fish_phi_needs_command" -f -a "services" -d 'List the services of all members, unhealthy ones first'
complete -c phi -n "__fish_phi_needs_command" -f -a "available" -d 'List the members or service instances that clients should use now'
complete -c phi -n "__fish_phi_needs_command" -f -a "beat" -d 'Monitor a local service through its process, a health check or heartbeats'
complete -c phi -n "__fish_phi_needs_command" -f -a "wait" -d 'Wait until a host or service is up, is down or has failed'
complete -c phi -n "__fish_phi_needs_command" -f -a "events" -d 'Show recent events and their causes, or follow new ones'
complete -c phi -n "__fish_phi_needs_command" -f -a "outages" -d 'Show past outages, and the availability of hosts and services'
complete -c phi -n "__fish_phi_needs_command" -f -a "watch" -d 'Show the suspicion level of all members in real time'
complete -c phi -n "__fish_phi_needs_command" -f -a "web" -d 'Serve the web UI'
complete -c phi -n "__fish_phi_needs_command" -f -a "leave" -d 'Leave the cluster gracefully and stop the local agent'
complete -c phi -n "__fish_phi_needs_command" -f -a "forget" -d 'Remove a departed member from the member list on all hosts'
complete -c phi -n "__fish_phi_needs_command" -f -a "key" -d 'Show which encryption keys are in use, or generate a new one'
complete -c phi -n "__fish_phi_needs_command" -f -a "run" -d 'Run an agent in the foreground'
complete -c phi -n "__fish_phi_needs_command" -f -a "check-config" -d 'Validate the configuration, and print each setting with its source'
complete -c phi -n "__fish_phi_needs_command" -f -a "trace" -d 'Record a member\'s heartbeat arrival times for `phi-bench`'
complete -c phi -n "__fish_phi_needs_command" -f -a "demo" -d 'Run five agents on this machine, inject faults, and show how they are detected'
complete -c phi -n "__fish_phi_needs_command" -f -a "simulate" -d 'Simulate a cluster under faults, and check the protocol\'s guarantees'
complete -c phi -n "__fish_phi_needs_command" -f -a "help" -d 'Print this message or the help of the given subcommand(s)'
complete -c phi -n "__fish_phi_using_subcommand status" -l socket -d 'Socket of the local agent [default: the same as for `phi run`]' -r -F
complete -c phi -n "__fish_phi_using_subcommand status" -l json -d 'Print JSON'
complete -c phi -n "__fish_phi_using_subcommand status" -s h -l help -d 'Print help'
complete -c phi -n "__fish_phi_using_subcommand members" -l label -d 'Show only members with this label' -r
complete -c phi -n "__fish_phi_using_subcommand members" -l format -d 'Print the list in a machine-readable format' -r -f -a "json\t'The response to `GET /v1/members`'
prometheus\t'The response to `GET /metrics`'
hosts\t'Lines for /etc/hosts'"
complete -c phi -n "__fish_phi_using_subcommand members" -l socket -d 'Socket of the local agent [default: the same as for `phi run`]' -r -F
complete -c phi -n "__fish_phi_using_subcommand members" -l down -d 'Show only members that are down or suspect'
complete -c phi -n "__fish_phi_using_subcommand members" -l wide -d 'Show all columns, even if they do not fit the terminal'
complete -c phi -n "__fish_phi_using_subcommand members" -l json -d 'Same as --format json'
complete -c phi -n "__fish_phi_using_subcommand members" -s h -l help -d 'Print help'
complete -c phi -n "__fish_phi_using_subcommand services" -l format -d 'Print the list in a machine-readable format' -r -f -a "json\t'The response to `GET /v1/services`'
hosts\t'Lines for a hosts file: each instance that is up, as SERVICE.phi.internal'"
complete -c phi -n "__fish_phi_using_subcommand services" -l socket -d 'Socket of the local agent [default: the same as for `phi run`]' -r -F
complete -c phi -n "__fish_phi_using_subcommand services" -l available -d 'With --format hosts: list the instances that `phi available` lists, not those that are up'
complete -c phi -n "__fish_phi_using_subcommand services" -l json -d 'Same as --format json'
complete -c phi -n "__fish_phi_using_subcommand services" -s h -l help -d 'Print help'
complete -c phi -n "__fish_phi_using_subcommand available" -l below -d 'Leave out the servers whose suspicion has reached this level; 2 is the first warning' -r
complete -c phi -n "__fish_phi_using_subcommand available" -l floor -d 'If less than this percentage of the servers is usable, also list the servers that fail only their health check' -r
complete -c phi -n "__fish_phi_using_subcommand available" -l label -d 'Show only the servers on hosts with this label' -r
complete -c phi -n "__fish_phi_using_subcommand available" -l exec -d 'Run this handler with the list on its standard input, now and after each change' -r -F
complete -c phi -n "__fish_phi_using_subcommand available" -l limit -d 'Kill a handler that runs longer than this' -r
complete -c phi -n "__fish_phi_using_subcommand available" -l socket -d 'Socket of the local agent [default: the same as for `phi run`]' -r -F
complete -c phi -n "__fish_phi_using_subcommand available" -s f -l follow -d 'Print the whole list again whenever it changes; continues across agent restarts'
complete -c phi -n "__fish_phi_using_subcommand available" -l json -d 'Print the list as JSON; with -f, one list per line'
complete -c phi -n "__fish_phi_using_subcommand available" -s h -l help -d 'Print help'
complete -c phi -n "__fish_phi_using_subcommand beat" -l while -d 'Health check: the service is up while this shell command succeeds' -r
complete -c phi -n "__fish_phi_using_subcommand beat" -l every -d 'Interval between heartbeats or health checks [default: 1s]' -r
complete -c phi -n "__fish_phi_using_subcommand beat" -l grace -d 'Extra time for the service to start, or to send its next heartbeat. After its interval plus this time, it is down' -r
complete -c phi -n "__fish_phi_using_subcommand beat" -l port -d 'TCP port of the service; other hosts probe it if this host or `phi beat` stops reporting' -r
complete -c phi -n "__fish_phi_using_subcommand beat" -l limit -d 'Health check timeout; a check that takes longer is killed and counts as failed' -r
complete -c phi -n "__fish_phi_using_subcommand beat" -l ended-on -d 'Exit status of the check that means "ended", for example when a role moves to another host' -r
complete -c phi -n "__fish_phi_using_subcommand beat" -l back-within -d 'Start a maintenance window, in which the service is unknown and raises no alert; 0s ends it' -r
complete -c phi -n "__fish_phi_using_subcommand beat" -l child-of -d 'Become the program, and die with this parent' -r
complete -c phi -n "__fish_phi_using_subcommand beat" -l child-pipe -d 'A pipe that gets a byte if the program cannot start' -r
complete -c phi -n "__fish_phi_using_subcommand beat" -l child-blocks -d 'A signal that the program starts with blocked' -r
complete -c phi -n "__fish_phi_using_subcommand beat" -l socket -d 'Socket of the local agent [default: the same as for `phi run`]' -r -F
complete -c phi -n "__fish_phi_using_subcommand beat" -l watchdog -d 'Require the program to send WATCHDOG=1, as under systemd'
complete -c phi -n "__fish_phi_using_subcommand beat" -l forking -d 'Track the background processes of a program that daemonizes'
complete -c phi -n "__fish_phi_using_subcommand beat" -l forget -d 'Deregister the service, so that no host lists it'
complete -c phi -n "__fish_phi_using_subcommand beat" -l child-ignores-pipe -d 'The program starts with SIGPIPE ignored'
complete -c phi -n "__fish_phi_using_subcommand beat" -s h -l help -d 'Print help'
complete -c phi -n "__fish_phi_using_subcommand wait" -l for -d 'Require the state to hold continuously for this long while the command runs' -r
complete -c phi -n "__fish_phi_using_subcommand wait" -l timeout -d 'Give up after this time; 0s checks once [default: never]' -r
complete -c phi -n "__fish_phi_using_subcommand wait" -l socket -d 'Socket of the local agent [default: the same as for `phi run`]' -r -F
complete -c phi -n "__fish_phi_using_subcommand wait" -l majority -d 'Wait until this host can reach a majority of the cluster'
complete -c phi -n "__fish_phi_using_subcommand wait" -s h -l help -d 'Print help'
complete -c phi -n "__fish_phi_using_subcommand events" -l since -d 'Show only events from this time on, such as 1h, 02:00 or "2027-01-08 02:00"' -r
complete -c phi -n "__fish_phi_using_subcommand events" -l exec -d 'Run this handler for each new event, in order; continues across agent restarts' -r -F
complete -c phi -n "__fish_phi_using_subcommand events" -l limit -d 'Kill a handler that runs longer than this' -r
complete -c phi -n "__fish_phi_using_subcommand events" -l socket -d 'Socket of the local agent [default: the same as for `phi run`]' -r -F
complete -c phi -n "__fish_phi_using_subcommand events" -s f -l follow -d 'Keep printing new events as they occur'
complete -c phi -n "__fish_phi_using_subcommand events" -l json -d 'Print one JSON document per line'
complete -c phi -n "__fish_phi_using_subcommand events" -l services -d 'Include all service events (text output always shows failures); implied by a name like /pg'
complete -c phi -n "__fish_phi_using_subcommand events" -l findings -d 'With --json or --exec: include an event when a finding starts and when it clears'
complete -c phi -n "__fish_phi_using_subcommand events" -s h -l help -d 'Print help'
complete -c phi -n "__fish_phi_using_subcommand outages" -l since -d 'Start of the period, such as 30d, 02:00 or "2027-01-08 02:00" [default: 24h before its end]' -r
complete -c phi -n "__fish_phi_using_subcommand outages" -l until -d 'End of the period [default: now]' -r
complete -c phi -n "__fish_phi_using_subcommand outages" -l socket -d 'Socket of the local agent [default: the same as for `phi run`]' -r -F
complete -c phi -n "__fish_phi_using_subcommand outages" -l json -d 'Print JSON'
complete -c phi -n "__fish_phi_using_subcommand outages" -s h -l help -d 'Print help'
complete -c phi -n "__fish_phi_using_subcommand watch" -l every -d 'Refresh interval' -r
complete -c phi -n "__fish_phi_using_subcommand watch" -l count -d 'Stop after this number of updates [default: on q or Ctrl-C]' -r
complete -c phi -n "__fish_phi_using_subcommand watch" -l socket -d 'Socket of the local agent [default: the same as for `phi run`]' -r -F
complete -c phi -n "__fish_phi_using_subcommand watch" -l json -d 'Print each update as JSON on one line'
complete -c phi -n "__fish_phi_using_subcommand watch" -s h -l help -d 'Print help'
complete -c phi -n "__fish_phi_using_subcommand web" -l bind -d 'IP address to listen on, such as 0.0.0.0 in a container' -r
complete -c phi -n "__fish_phi_using_subcommand web" -l port -d 'TCP port [default: any free port]' -r
complete -c phi -n "__fish_phi_using_subcommand web" -l socket -d 'Socket of the local agent [default: the same as for `phi run`]' -r -F
complete -c phi -n "__fish_phi_using_subcommand web" -s h -l help -d 'Print help'
complete -c phi -n "__fish_phi_using_subcommand leave" -l back-within -d 'Announce that the agent will be back within this time, up to 1day' -r
complete -c phi -n "__fish_phi_using_subcommand leave" -l socket -d 'Socket of the local agent [default: the same as for `phi run`]' -r -F
complete -c phi -n "__fish_phi_using_subcommand leave" -l json -d 'Print the agent\'s response as JSON'
complete -c phi -n "__fish_phi_using_subcommand leave" -s h -l help -d 'Print help'
complete -c phi -n "__fish_phi_using_subcommand forget" -l socket -d 'Socket of the local agent [default: the same as for `phi run`]' -r -F
complete -c phi -n "__fish_phi_using_subcommand forget" -l without-majority -d 'Remove the member even if this host cannot reach a majority of the cluster'
complete -c phi -n "__fish_phi_using_subcommand forget" -l json -d 'Print the last known state of each member as JSON'
complete -c phi -n "__fish_phi_using_subcommand forget" -s h -l help -d 'Print help'
complete -c phi -n "__fish_phi_using_subcommand key; and not __fish_seen_subcommand_from new help" -l socket -d 'Socket of the local agent [default: the same as for `phi run`]' -r -F
complete -c phi -n "__fish_phi_using_subcommand key; and not __fish_seen_subcommand_from new help" -l json -d 'Print JSON'
complete -c phi -n "__fish_phi_using_subcommand key; and not __fish_seen_subcommand_from new help" -s h -l help -d 'Print help'
complete -c phi -n "__fish_phi_using_subcommand key; and not __fish_seen_subcommand_from new help" -f -a "new" -d 'Generate a key, write it to the key directory, and print its path'
complete -c phi -n "__fish_phi_using_subcommand key; and not __fish_seen_subcommand_from new help" -f -a "help" -d 'Print this message or the help of the given subcommand(s)'
complete -c phi -n "__fish_phi_using_subcommand key; and __fish_seen_subcommand_from new" -l keys -d 'Key directory [default: /etc/phi/keys.d]' -r -F
complete -c phi -n "__fish_phi_using_subcommand key; and __fish_seen_subcommand_from new" -s h -l help -d 'Print help'
complete -c phi -n "__fish_phi_using_subcommand key; and __fish_seen_subcommand_from help" -f -a "new" -d 'Generate a key, write it to the key directory, and print its path'
complete -c phi -n "__fish_phi_using_subcommand key; and __fish_seen_subcommand_from help" -f -a "help" -d 'Print this message or the help of the given subcommand(s)'
complete -c phi -n "__fish_phi_using_subcommand run" -l config -d 'Config file (TOML) [default: /etc/phi/phi.toml, if it exists]' -r -F
complete -c phi -n "__fish_phi_using_subcommand run" -l bind -d 'Address, network (10.0.0.0/24) or interface (eth0) to listen on, with an optional port [default: port 16180 on all IPv4 and IPv6 addresses; without a key 127.0.0.1:16180]' -r
complete -c phi -n "__fish_phi_using_subcommand run" -l advertise -d 'Address to advertise to other agents [default: the source of its messages]' -r
complete -c phi -n "__fish_phi_using_subcommand run" -l seed -d 'Address of an agent to join; repeat the flag for more' -r
complete -c phi -n "__fish_phi_using_subcommand run" -l name -d 'Name of this agent, up to 253 characters [default: the host name]' -r
complete -c phi -n "__fish_phi_using_subcommand run" -l cluster -d 'Cluster name; agents from other clusters are rejected [default: phi]' -r
complete -c phi -n "__fish_phi_using_subcommand run" -l label -d 'Label that is visible to all members; repeat the flag for more, up to 8' -r
complete -c phi -n "__fish_phi_using_subcommand run" -l keys -d 'Directory of encryption keys. The agent accepts all of them, and encrypts with the last one, by name, that its peer also has [default: /etc/phi/keys.d]' -r -F
complete -c phi -n "__fish_phi_using_subcommand run" -l state-dir -d 'Directory for the agent\'s identity and state [default: /var/lib/phi for root, else ~/.local/state/phi]' -r -F
complete -c phi -n "__fish_phi_using_subcommand run" -l socket -d 'Unix socket for the API and commands such as `members` [default: /run/phi/phi.sock for root, else in the user\'s runtime directory]' -r -F
complete -c phi -n "__fish_phi_using_subcommand run" -l socket-group -d 'Group that may query the agent through the socket, instead of the agent\'s own group' -r
complete -c phi -n "__fish_phi_using_subcommand run" -l metrics -d 'Address on which to serve Prometheus metrics, such as 0.0.0.0:16181 [default: only on the socket]' -r
complete -c phi -n "__fish_phi_using_subcommand run" -l profile -d 'Timing profile for the network: local, lan or wan [default: lan]' -r -f -a "local\t'One host or rack'
lan\t'One site'
wan\t'Several sites'"
complete -c phi -n "__fish_phi_using_subcommand run" -l interval -d 'Heartbeat interval, 10ms to 1h [default: 1s; local 200ms, wan 3s]' -r
complete -c phi -n "__fish_phi_using_subcommand run" -l model -d 'Model that computes φ: calibrated or normal [default: calibrated]' -r -f -a "calibrated\t'Calibrated so that φ matches the observed rate of false positives'
normal\t'The published formula, over a window of intervals'"
complete -c phi -n "__fish_phi_using_subcommand run" -l threshold -d 'φ at which a silent member can be suspected; it waits for 5 intervals at most, so use tolerate-pause for longer pauses [default: 2; model normal: 8]' -r
complete -c phi -n "__fish_phi_using_subcommand run" -l false-alarms-per-day -d 'Derive the threshold from how often per day a live member may reach it, up to 24; this does not limit false positives, because φ waits for 5 intervals at most' -r
complete -c phi -n "__fish_phi_using_subcommand run" -l tolerate-pause -d 'How long other members may pause before this agent suspects them; it does not cover this host\'s own pauses [default: 2 intervals; local 5, wan 3]' -r
complete -c phi -n "__fish_phi_using_subcommand run" -l window -d 'Model normal: size of the sliding window, 1 to 8192 [default: 1000]' -r
complete -c phi -n "__fish_phi_using_subcommand run" -l min-std-dev -d 'Model normal: minimum standard deviation [default: ¼ interval]' -r
complete -c phi -n "__fish_phi_using_subcommand run" -l acceptable-pause -d 'Model normal: acceptable heartbeat pause [default: 2 intervals]' -r
complete -c phi -n "__fish_phi_using_subcommand run" -l observers -d 'Observers per member, the same on all hosts: an even number from 2 to 16 [default: 4]' -r
complete -c phi -n "__fish_phi_using_subcommand run" -l members-max -d 'Maximum size of this agent\'s member list, 1 to 10000 [default: 10000]' -r
complete -c phi -n "__fish_phi_using_subcommand run" -l members-per-address -d 'Maximum number of members behind one IP address, except loopback [default: 8]' -r
complete -c phi -n "__fish_phi_using_subcommand run" -l ephemeral -d 'Mark this host as short-lived, as in an autoscaling group. It leaves the cluster on SIGTERM, and is removed 5m after it is gone [default: false]' -r -f -a "true\t''
false\t''"
complete -c phi -n "__fish_phi_using_subcommand run" -l away-on-stop -d 'How long the agent may stay away after SIGTERM without an alert, up to 1day; with 0s it leaves the cluster [default: 5m; ephemeral 0s]' -r
complete -c phi -n "__fish_phi_using_subcommand run" -l forget-after -d 'How long a member that is down counts against the majority. The shortest value of any member applies to all. Below 3days, it also ends the alarm for a dead host [default: 3days]' -r
complete -c phi -n "__fish_phi_using_subcommand run" -l host-check -d 'Check whether a silent member\'s host is still up, with a TCP connection to the agent\'s port [default: true]' -r -f -a "true\t''
false\t''"
complete -c phi -n "__fish_phi_using_subcommand run" -l trust-refusals -d 'Treat ICMP "port unreachable" as a crash. Disable this on all hosts if a firewall can briefly reject packets [default: true]' -r -f -a "true\t''
false\t''"
complete -c phi -n "__fish_phi_using_subcommand run" -l normal-loss -d 'Expected packet loss on this host\'s links, which is not reported as a finding; 0.01% to 10% [default: 0.1%]' -r
complete -c phi -n "__fish_phi_using_subcommand run" -l roving-probes -d 'Probe one non-neighbour every ten intervals, to detect partitions that heartbeats miss [default: true]' -r -f -a "true\t''
false\t''"
complete -c phi -n "__fish_phi_using_subcommand run" -l insecure-plaintext -d 'Allow a non-loopback address without encryption, although messages can then be forged' -r -f -a "true\t''
false\t''"
complete -c phi -n "__fish_phi_using_subcommand run" -l log -d 'Log level: off, error, warn, info, debug or trace. You can also set it per module: `info,phi_agent::proto=debug` [default: info]' -r
complete -c phi -n "__fish_phi_using_subcommand run" -l log-format -d 'Log format: text or json [default: text]' -r -f -a "text\t'Human-readable text'
json\t'One JSON document per line'"
complete -c phi -n "__fish_phi_using_subcommand run" -l events -d 'Write membership events to standard output as JSON' -r -f -a "-\t''"
complete -c phi -n "__fish_phi_using_subcommand run" -l exit-with-parent -d 'Stop when the parent process ends'
complete -c phi -n "__fish_phi_using_subcommand run" -s h -l help -d 'Print help'
complete -c phi -n "__fish_phi_using_subcommand check-config" -l bind -d 'Address, network (10.0.0.0/24) or interface (eth0) to listen on, with an optional port [default: port 16180 on all IPv4 and IPv6 addresses; without a key 127.0.0.1:16180]' -r
complete -c phi -n "__fish_phi_using_subcommand check-config" -l advertise -d 'Address to advertise to other agents [default: the source of its messages]' -r
complete -c phi -n "__fish_phi_using_subcommand check-config" -l seed -d 'Address of an agent to join; repeat the flag for more' -r
complete -c phi -n "__fish_phi_using_subcommand check-config" -l name -d 'Name of this agent, up to 253 characters [default: the host name]' -r
complete -c phi -n "__fish_phi_using_subcommand check-config" -l cluster -d 'Cluster name; agents from other clusters are rejected [default: phi]' -r
complete -c phi -n "__fish_phi_using_subcommand check-config" -l label -d 'Label that is visible to all members; repeat the flag for more, up to 8' -r
complete -c phi -n "__fish_phi_using_subcommand check-config" -l keys -d 'Directory of encryption keys. The agent accepts all of them, and encrypts with the last one, by name, that its peer also has [default: /etc/phi/keys.d]' -r -F
complete -c phi -n "__fish_phi_using_subcommand check-config" -l state-dir -d 'Directory for the agent\'s identity and state [default: /var/lib/phi for root, else ~/.local/state/phi]' -r -F
complete -c phi -n "__fish_phi_using_subcommand check-config" -l socket -d 'Unix socket for the API and commands such as `members` [default: /run/phi/phi.sock for root, else in the user\'s runtime directory]' -r -F
complete -c phi -n "__fish_phi_using_subcommand check-config" -l socket-group -d 'Group that may query the agent through the socket, instead of the agent\'s own group' -r
complete -c phi -n "__fish_phi_using_subcommand check-config" -l metrics -d 'Address on which to serve Prometheus metrics, such as 0.0.0.0:16181 [default: only on the socket]' -r
complete -c phi -n "__fish_phi_using_subcommand check-config" -l profile -d 'Timing profile for the network: local, lan or wan [default: lan]' -r -f -a "local\t'One host or rack'
lan\t'One site'
wan\t'Several sites'"
complete -c phi -n "__fish_phi_using_subcommand check-config" -l interval -d 'Heartbeat interval, 10ms to 1h [default: 1s; local 200ms, wan 3s]' -r
complete -c phi -n "__fish_phi_using_subcommand check-config" -l model -d 'Model that computes φ: calibrated or normal [default: calibrated]' -r -f -a "calibrated\t'Calibrated so that φ matches the observed rate of false positives'
normal\t'The published formula, over a window of intervals'"
complete -c phi -n "__fish_phi_using_subcommand check-config" -l threshold -d 'φ at which a silent member can be suspected; it waits for 5 intervals at most, so use tolerate-pause for longer pauses [default: 2; model normal: 8]' -r
complete -c phi -n "__fish_phi_using_subcommand check-config" -l false-alarms-per-day -d 'Derive the threshold from how often per day a live member may reach it, up to 24; this does not limit false positives, because φ waits for 5 intervals at most' -r
complete -c phi -n "__fish_phi_using_subcommand check-config" -l tolerate-pause -d 'How long other members may pause before this agent suspects them; it does not cover this host\'s own pauses [default: 2 intervals; local 5, wan 3]' -r
complete -c phi -n "__fish_phi_using_subcommand check-config" -l window -d 'Model normal: size of the sliding window, 1 to 8192 [default: 1000]' -r
complete -c phi -n "__fish_phi_using_subcommand check-config" -l min-std-dev -d 'Model normal: minimum standard deviation [default: ¼ interval]' -r
complete -c phi -n "__fish_phi_using_subcommand check-config" -l acceptable-pause -d 'Model normal: acceptable heartbeat pause [default: 2 intervals]' -r
complete -c phi -n "__fish_phi_using_subcommand check-config" -l observers -d 'Observers per member, the same on all hosts: an even number from 2 to 16 [default: 4]' -r
complete -c phi -n "__fish_phi_using_subcommand check-config" -l members-max -d 'Maximum size of this agent\'s member list, 1 to 10000 [default: 10000]' -r
complete -c phi -n "__fish_phi_using_subcommand check-config" -l members-per-address -d 'Maximum number of members behind one IP address, except loopback [default: 8]' -r
complete -c phi -n "__fish_phi_using_subcommand check-config" -l ephemeral -d 'Mark this host as short-lived, as in an autoscaling group. It leaves the cluster on SIGTERM, and is removed 5m after it is gone [default: false]' -r -f -a "true\t''
false\t''"
complete -c phi -n "__fish_phi_using_subcommand check-config" -l away-on-stop -d 'How long the agent may stay away after SIGTERM without an alert, up to 1day; with 0s it leaves the cluster [default: 5m; ephemeral 0s]' -r
complete -c phi -n "__fish_phi_using_subcommand check-config" -l forget-after -d 'How long a member that is down counts against the majority. The shortest value of any member applies to all. Below 3days, it also ends the alarm for a dead host [default: 3days]' -r
complete -c phi -n "__fish_phi_using_subcommand check-config" -l host-check -d 'Check whether a silent member\'s host is still up, with a TCP connection to the agent\'s port [default: true]' -r -f -a "true\t''
false\t''"
complete -c phi -n "__fish_phi_using_subcommand check-config" -l trust-refusals -d 'Treat ICMP "port unreachable" as a crash. Disable this on all hosts if a firewall can briefly reject packets [default: true]' -r -f -a "true\t''
false\t''"
complete -c phi -n "__fish_phi_using_subcommand check-config" -l normal-loss -d 'Expected packet loss on this host\'s links, which is not reported as a finding; 0.01% to 10% [default: 0.1%]' -r
complete -c phi -n "__fish_phi_using_subcommand check-config" -l roving-probes -d 'Probe one non-neighbour every ten intervals, to detect partitions that heartbeats miss [default: true]' -r -f -a "true\t''
false\t''"
complete -c phi -n "__fish_phi_using_subcommand check-config" -l insecure-plaintext -d 'Allow a non-loopback address without encryption, although messages can then be forged' -r -f -a "true\t''
false\t''"
complete -c phi -n "__fish_phi_using_subcommand check-config" -l log -d 'Log level: off, error, warn, info, debug or trace. You can also set it per module: `info,phi_agent::proto=debug` [default: info]' -r
complete -c phi -n "__fish_phi_using_subcommand check-config" -l log-format -d 'Log format: text or json [default: text]' -r -f -a "text\t'Human-readable text'
json\t'One JSON document per line'"
complete -c phi -n "__fish_phi_using_subcommand check-config" -l json -d 'Print the value and source of each setting as JSON'
complete -c phi -n "__fish_phi_using_subcommand check-config" -s h -l help -d 'Print help'
complete -c phi -n "__fish_phi_using_subcommand trace" -l out -d 'File to create; an existing file is not overwritten' -r -F
complete -c phi -n "__fish_phi_using_subcommand trace" -l for -d 'Stop after this time [default: on Ctrl-C, or when the member restarts]' -r
complete -c phi -n "__fish_phi_using_subcommand trace" -l count -d 'Stop after this number of heartbeats' -r
complete -c phi -n "__fish_phi_using_subcommand trace" -l socket -d 'Socket of the local agent [default: the same as for `phi run`]' -r -F
complete -c phi -n "__fish_phi_using_subcommand trace" -s h -l help -d 'Print help'
complete -c phi -n "__fish_phi_using_subcommand demo" -l interval -d 'Heartbeat interval, 50ms to 1s' -r
complete -c phi -n "__fish_phi_using_subcommand demo" -l json -d 'Print only the result, as one JSON document'
complete -c phi -n "__fish_phi_using_subcommand demo" -l web -d 'Show the agents in the web UI, with buttons to inject faults'
complete -c phi -n "__fish_phi_using_subcommand demo" -s h -l help -d 'Print help'
complete -c phi -n "__fish_phi_using_subcommand simulate" -l seed -d 'Random seed of the run [default: 0]' -r
complete -c phi -n "__fish_phi_using_subcommand simulate" -l seeds -d 'Run the seeds from A up to but excluding B; N alone means 0..N' -r
complete -c phi -n "__fish_phi_using_subcommand simulate" -l nodes -d 'Number of members [default: from the scenario, or 5]' -r
complete -c phi -n "__fish_phi_using_subcommand simulate" -l duration -d 'Simulated time [default: from the scenario, or 10m]' -r
complete -c phi -n "__fish_phi_using_subcommand simulate" -l profile -d 'Timing profile: local, lan or wan; sets the interval and the tolerated pause [default: lan]' -r -f -a "local\t'One host or rack'
lan\t'One site'
wan\t'Several sites'"
complete -c phi -n "__fish_phi_using_subcommand simulate" -l scenario -d 'Scenario file, or name of a built-in scenario [default: random faults]' -r
complete -c phi -n "__fish_phi_using_subcommand simulate" -l without -d 'Disable a safeguard to see what breaks without it; can be repeated' -r
complete -c phi -n "__fish_phi_using_subcommand simulate" -l jobs -d 'Number of parallel runs [default: one per CPU]' -r
complete -c phi -n "__fish_phi_using_subcommand simulate" -l member -d 'With --story: also print the decisions of this member, such as n3; can be repeated' -r
complete -c phi -n "__fish_phi_using_subcommand simulate" -l row -d 'With --table or --findings: measure only this row; can be repeated' -r
complete -c phi -n "__fish_phi_using_subcommand simulate" -l sealed -d 'Encrypt all datagrams with a shared key'
complete -c phi -n "__fish_phi_using_subcommand simulate" -l json -d 'Print one line of JSON for each run'
complete -c phi -n "__fish_phi_using_subcommand simulate" -l story -d 'Print a timeline of all faults, and of the states and majorities that members report'
complete -c phi -n "__fish_phi_using_subcommand simulate" -l table -d 'Measure the protocol against its targets, and print a Markdown table'
complete -c phi -n "__fish_phi_using_subcommand simulate" -l findings -d 'Measure how reliably and quickly a faulty host or zone is identified; prints a table'
complete -c phi -n "__fish_phi_using_subcommand simulate" -l quick -d 'With --table or --findings: use fewer seeds, and skip clusters of 1,000 members'
complete -c phi -n "__fish_phi_using_subcommand simulate" -l coverage -d 'Also fail if any type of random fault or network effect was never exercised'
complete -c phi -n "__fish_phi_using_subcommand simulate" -l list -d 'List the built-in scenarios, the faults for scenario files, and the safeguards'
complete -c phi -n "__fish_phi_using_subcommand simulate" -s h -l help -d 'Print help'
complete -c phi -n "__fish_phi_using_subcommand help; and not __fish_seen_subcommand_from status members services available beat wait events outages watch web leave forget key run check-config trace demo simulate help" -f -a "status" -d 'Show the health of the cluster, a member or a service'
complete -c phi -n "__fish_phi_using_subcommand help; and not __fish_seen_subcommand_from status members services available beat wait events outages watch web leave forget key run check-config trace demo simulate help" -f -a "members" -d 'List all members, unhealthy ones first'
complete -c phi -n "__fish_phi_using_subcommand help; and not __fish_seen_subcommand_from status members services available beat wait events outages watch web leave forget key run check-config trace demo simulate help" -f -a "services" -d 'List the services of all members, unhealthy ones first'
complete -c phi -n "__fish_phi_using_subcommand help; and not __fish_seen_subcommand_from status members services available beat wait events outages watch web leave forget key run check-config trace demo simulate help" -f -a "available" -d 'List the members or service instances that clients should use now'
complete -c phi -n "__fish_phi_using_subcommand help; and not __fish_seen_subcommand_from status members services available beat wait events outages watch web leave forget key run check-config trace demo simulate help" -f -a "beat" -d 'Monitor a local service through its process, a health check or heartbeats'
complete -c phi -n "__fish_phi_using_subcommand help; and not __fish_seen_subcommand_from status members services available beat wait events outages watch web leave forget key run check-config trace demo simulate help" -f -a "wait" -d 'Wait until a host or service is up, is down or has failed'
complete -c phi -n "__fish_phi_using_subcommand help; and not __fish_seen_subcommand_from status members services available beat wait events outages watch web leave forget key run check-config trace demo simulate help" -f -a "events" -d 'Show recent events and their causes, or follow new ones'
complete -c phi -n "__fish_phi_using_subcommand help; and not __fish_seen_subcommand_from status members services available beat wait events outages watch web leave forget key run check-config trace demo simulate help" -f -a "outages" -d 'Show past outages, and the availability of hosts and services'
complete -c phi -n "__fish_phi_using_subcommand help; and not __fish_seen_subcommand_from status members services available beat wait events outages watch web leave forget key run check-config trace demo simulate help" -f -a "watch" -d 'Show the suspicion level of all members in real time'
complete -c phi -n "__fish_phi_using_subcommand help; and not __fish_seen_subcommand_from status members services available beat wait events outages watch web leave forget key run check-config trace demo simulate help" -f -a "web" -d 'Serve the web UI'
complete -c phi -n "__fish_phi_using_subcommand help; and not __fish_seen_subcommand_from status members services available beat wait events outages watch web leave forget key run check-config trace demo simulate help" -f -a "leave" -d 'Leave the cluster gracefully and stop the local agent'
complete -c phi -n "__fish_phi_using_subcommand help; and not __fish_seen_subcommand_from status members services available beat wait events outages watch web leave forget key run check-config trace demo simulate help" -f -a "forget" -d 'Remove a departed member from the member list on all hosts'
complete -c phi -n "__fish_phi_using_subcommand help; and not __fish_seen_subcommand_from status members services available beat wait events outages watch web leave forget key run check-config trace demo simulate help" -f -a "key" -d 'Show which encryption keys are in use, or generate a new one'
complete -c phi -n "__fish_phi_using_subcommand help; and not __fish_seen_subcommand_from status members services available beat wait events outages watch web leave forget key run check-config trace demo simulate help" -f -a "run" -d 'Run an agent in the foreground'
complete -c phi -n "__fish_phi_using_subcommand help; and not __fish_seen_subcommand_from status members services available beat wait events outages watch web leave forget key run check-config trace demo simulate help" -f -a "check-config" -d 'Validate the configuration, and print each setting with its source'
complete -c phi -n "__fish_phi_using_subcommand help; and not __fish_seen_subcommand_from status members services available beat wait events outages watch web leave forget key run check-config trace demo simulate help" -f -a "trace" -d 'Record a member\'s heartbeat arrival times for `phi-bench`'
complete -c phi -n "__fish_phi_using_subcommand help; and not __fish_seen_subcommand_from status members services available beat wait events outages watch web leave forget key run check-config trace demo simulate help" -f -a "demo" -d 'Run five agents on this machine, inject faults, and show how they are detected'
complete -c phi -n "__fish_phi_using_subcommand help; and not __fish_seen_subcommand_from status members services available beat wait events outages watch web leave forget key run check-config trace demo simulate help" -f -a "simulate" -d 'Simulate a cluster under faults, and check the protocol\'s guarantees'
complete -c phi -n "__fish_phi_using_subcommand help; and not __fish_seen_subcommand_from status members services available beat wait events outages watch web leave forget key run check-config trace demo simulate help" -f -a "help" -d 'Print this message or the help of the given subcommand(s)'
complete -c phi -n "__fish_phi_using_subcommand help; and __fish_seen_subcommand_from key" -f -a "new" -d 'Generate a key, write it to the key directory, and print its path'
