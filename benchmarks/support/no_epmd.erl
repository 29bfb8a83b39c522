%% Takes the place of the client of epmd, which would register with a daemon of this machine.
%% The only node that listens has the port in `-peer_port`.
-module(no_epmd).
-export([start_link/0, register_node/3, listen_port_please/2, address_please/3]).

start_link() -> ignore.

register_node(_Name, _Port, _Family) -> {ok, 1}.

listen_port_please(_Name, _Host) -> {ok, port()}.

address_please(_Name, _Host, _Family) -> {ok, {127, 0, 0, 1}, port(), 6}.

port() ->
    {ok, [[Port]]} = init:get_argument(peer_port),
    list_to_integer(Port).
