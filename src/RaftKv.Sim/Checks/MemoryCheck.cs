using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Server;

namespace RaftKv.Sim.Checks;

/// <summary>Compares a server's running count of its memory with a count of the store from the beginning.</summary>
internal static class MemoryCheck
{
    /// <summary>Counting takes a step for each key, so not every command is followed by it.</summary>
    private const int EntriesBetweenCounts = 16;

    /// <summary>Checks a server as long as it runs.</summary>
    public static void Watch(KvServer server)
    {
        server.StateMachine.Restored += () => Check(server);
        server.StateMachine.Applied += (index, _, _) =>
        {
            if (index.Value % EntriesBetweenCounts == 0)
                Check(server);
        };
    }

    private static void Check(KvServer server)
    {
        var state = server.StateMachine.State;
        Require(state.Memory.EntriesBytes, state.Store.InKeyOrder().Sum(entry => entry.ResidentBytes), "keys");
        var deletedBytes = state.Deleted.InKeyOrder().Sum(entry => (long)entry.Key.Length);
        Require(state.Deleted.KeyBytes, deletedBytes, "deleted keys");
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
