%% The loads of the benchmark `actors` on plain Erlang processes. `erlang.ts` starts it, and reads one rate a line.
-module(erlang_actors).
-export([main/1]).

%% As in src/bench/actor-load.ts.
-define(BATCH, 2500).
-define(BATCHES, 8).
-define(BATCH_BYTES, 2560000).

main([Load | Arguments]) ->
    spawn(fun end_with_input/0),
    run(Load, [list_to_integer(Each) || Each <- Arguments]),
    halt().

%% The input ends with the benchmark's process, even if that is killed.
end_with_input() ->
    io:get_line(""),
    halt().

run("peer", []) ->
    io:format("listening~n"),
    timer:sleep(infinity);
run("messages", [Nodes, Bytes, Ms]) ->
    Sink = spawn_link(fun() -> sink(0) end),
    spawn_link(other(Nodes), fun() -> source(Sink, body(Bytes)) end),
    report(rate(Sink, Ms));
run("requests", [Nodes, Bytes, Ms, InFlight]) ->
    Sink = spawn_link(other(Nodes), fun() -> sink(0) end),
    report(rate(spawn_link(fun() -> asker(Sink, body(Bytes), InFlight) end), Ms));
run("starts", [Count, Rounds]) ->
    process_flag(trap_exit, true),
    repeat(fun start_and_stop/1, Count, Rounds);
run("exits", [Count, Rounds]) ->
    process_flag(trap_exit, true),
    repeat(fun break_links/1, Count, Rounds).

other(1) -> node();
other(2) -> 'peer@127.0.0.1'.

body(Bytes) -> #{data => binary:copy(<<0>>, Bytes)}.

sink(Count) ->
    receive
        {item, #{}} -> sink(Count + 1);
        {sync, From} -> From ! synced, sink(Count);
        {echo, From, Ref, #{data := Data}} -> From ! {answer, Ref, Data}, sink(Count);
        {count, From} -> tell_count(From, Count), sink(Count)
    end.

source(Sink, #{data := Data} = Body) ->
    Length = min(?BATCH, ?BATCH_BYTES div byte_size(Data)),
    Batch = fun() ->
        times(Length, fun() -> Sink ! {item, Body} end),
        Sink ! {sync, self()}
    end,
    times(?BATCHES, Batch),
    flood(Batch).

flood(Batch) ->
    receive synced -> Batch(), flood(Batch) end.

asker(Sink, Body, InFlight) ->
    Ask = fun() -> Sink ! {echo, self(), make_ref(), Body} end,
    times(InFlight, Ask),
    keep_asking(Ask, 0).

keep_asking(Ask, Count) ->
    receive
        {answer, _Ref, _Data} -> Ask(), keep_asking(Ask, Count + 1);
        {count, From} -> tell_count(From, Count), keep_asking(Ask, Count)
    end.

tell_count(To, Count) -> To ! {counted, Count, seconds()}.

%% What a process counts in a second, after a warm-up.
rate(Counter, Ms) ->
    {First, Begin} = count_after(Counter, min(Ms div 3, 1000)),
    {Last, End} = count_after(Counter, Ms),
    (Last - First) / (End - Begin).

count_after(Counter, Ms) ->
    timer:sleep(Ms),
    Counter ! {count, self()},
    receive {counted, Count, Seconds} -> {Count, Seconds} end.

%% The first round is a warm-up.
repeat(Round, Count, Rounds) ->
    Round(Count),
    times(Rounds, fun() ->
        Begin = seconds(),
        Round(Count),
        report(Count / (seconds() - Begin))
    end).

start_and_stop(Count) ->
    times(Count, fun() -> exit(spawn_link(fun idle/0), shutdown) end),
    await_exits(Count).

break_links(Count) ->
    Parent = self(),
    Linkees = [spawn_link(fun idle/0) || _ <- lists:seq(1, Count)],
    [spawn_link(fun() -> linker(Parent, Each) end) || Each <- Linkees],
    times(Count, fun() -> receive linked -> ok end end),
    [exit(Each, shutdown) || Each <- Linkees],
    await_exits(2 * Count).

linker(Parent, Linkee) ->
    process_flag(trap_exit, true),
    link(Linkee),
    Parent ! linked,
    receive {'EXIT', Linkee, shutdown} -> ok end.

idle() ->
    receive _ -> ok end.

await_exits(Count) ->
    times(Count, fun() -> receive {'EXIT', _, _} -> ok end end).

times(0, _Run) -> ok;
times(Count, Run) -> Run(), times(Count - 1, Run).

seconds() -> erlang:monotonic_time(nanosecond) / 1.0e9.

report(Rate) -> io:format("~f~n", [Rate]).
