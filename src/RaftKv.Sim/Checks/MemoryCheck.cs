using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Scheduling;
using RaftKv.Server;

namespace RaftKv.Sim.Checks;

/// <summary>Compares a server's running count of its memory with a count of the store from the beginning.</summary>
internal static class MemoryCheck
{
    /// <summary>Counting takes a step for each key, so not every command is followed by it.</summary>
    private const int EntriesBetweenCounts = 16;

    /// <summary>A session or a lease takes at least so much, in its objects and its place in a table.</summary>
    private const int LeastObjectBytes = 100;

    /// <summary>Checks a server as long as it runs.</summary>
    public static void Watch(KvServer server)
    {
        var install = new InstallCheck(server);
        install.Start();
        server.StateMachine.Restored += () =>
        {
            install.CheckReaders();
            Check(server);
        };
        server.StateMachine.Applied += (index, _, _) =>
        {
            if (index.Value % EntriesBetweenCounts == 0)
                Check(server);
        };
        if (server.Node.Memory.LimitBytes > 0)
            WatchLimit(server);
    }

    /// <summary>
    /// A long value leaves only a small object in memory. An Append may double the buffer of another.
    /// </summary>
    public static void CheckValues(KvServer server, ValueMemory? memory)
    {
        foreach (var entry in EntriesOf(server, server.StateMachine.State.Store))
        {
            var bytes = entry.ContentBytes - entry.Key.Length;
            var isRight = entry.Length >= memory?.SmallestBytes
                ? bytes == MovableBytes.ObjectBytes
                : bytes >= entry.Length && bytes <= 2 * (entry.Length + sizeof(long));
            if (!isRight)
                throw new InvariantViolationException(
                    "a server knows its memory", $"a value of {entry.Length} bytes keeps {bytes} in memory");
        }
    }

    /// <summary>Counts the keys and values in the results that sessions remember.</summary>
    public static long RememberedBytes(KvState state) => state.Sessions.Groups.SelectMany(group => group.OldestFirst)
        .SelectMany(session => session.Results).Sum(remembered => SessionModel.Weigh(remembered.Result, perPart: 0));

    /// <summary>A leader that knows the whole state admits no write that takes the keys beyond their share.</summary>
    private static void WatchLimit(KvServer server)
    {
        var raft = server.Replica.Raft;
        var share = new MemoryPolicy(server.Node.Memory.LimitBytes).StoreBytes;
        var settled = (Term: Term.Zero, Index: LogIndex.Zero);
        var mostBytes = share;
        server.StateMachine.Applied += (index, _, _) =>
        {
            if (raft.Role != Role.Leader || raft.Log.TermAt(index) != raft.Term)
                return;
            // The leader has admitted the entries up to here before it had applied those of earlier leaders.
            if (settled.Term != raft.Term)
                settled = (raft.Term, raft.LastIndex);
            var bytes = server.StateMachine.State.Memory.EntriesBytes;
            if (index <= settled.Index)
                mostBytes = Math.Max(share, bytes);
            if (bytes > mostBytes)
                throw new InvariantViolationException(
                    "a server knows its memory", $"{raft.Id} lets its keys grow to {bytes} of {mostBytes} bytes");
        };
    }

    /// <summary>Lists entries within a turn of the server, without charging it for the work.</summary>
    private static KvEntry[] EntriesOf(KvServer server, IKvStore store)
    {
        var before = server.Turns.Total;
        KvEntry[] entries = [.. store.InKeyOrder()];
        server.Turns.Add(before - server.Turns.Total);
        return entries;
    }

    private static void Check(KvServer server)
    {
        var state = server.StateMachine.State;
        Require(state.Memory.EntriesBytes, EntriesOf(server, state.Store).Sum(entry => entry.ResidentBytes), "keys");
        var deletedBytes = EntriesOf(server, state.Deleted).Sum(entry => (long)entry.Key.Length);
        Require(state.Deleted.KeyBytes, deletedBytes, "deleted keys");
        var remembered = RememberedBytes(state);
        Require(state.Sessions.FoundBytes, remembered, "remembered values");
        var least = state.Memory.EntriesBytes + state.Store.ResidentBytes + state.Class.MemoryBytes + remembered
            + (LeastObjectBytes * (state.Sessions.Count + state.Leases.Count));
        Require(state.Memory.KeysBytes, Math.Max(state.Memory.KeysBytes, least), "keys, sessions and leases");
        foreach (var use in Enum.GetValues<MemoryUse>())
        {
            var bytes = server.Node.Memory.BytesOf(use);
            Require(bytes, Math.Max(0, bytes), $"{use}");
        }

        void Require(long counted, long actual, string what)
        {
            if (counted != actual)
                throw new InvariantViolationException(
                    "a server knows its memory",
                    $"{server.Replica.Raft.Id} counts {counted} bytes for {what}, but they take {actual}");
        }
    }
}
