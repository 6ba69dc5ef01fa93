using System.Buffers;
using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.CoreRigs;

/// <summary>
/// A state machine and its clients, which have open sessions. In a command, client n stands for the latest session of
/// client n. The values are on the disk, and a replica that has them in memory must give the same results.
/// </summary>
internal sealed class KvRig
{
    private readonly Dictionary<ClientId, ClientId> _sessions = [];

    public KvRig(KvOptions options, int clients = 4, params IEnumerable<KvCommand> commands)
    {
        Limits = options.Limits;
        Machine = new KvStateMachine(OnDisk(options));
        InMemory = new KvStateMachine(options);
        Machine.Restored += () => RestoreParts(InMemory, [Snapshot]);
        for (var client = 1; client <= clients; client++)
            Apply(KvCommands.Open((ulong)client));
        foreach (var command in commands)
            Apply(command);
    }

    public KvStateMachine Machine { get; }

    /// <summary>The other replica, which has exactly the options of the test.</summary>
    public KvStateMachine InMemory { get; }

    /// <summary>The limits that the leader gives each command.</summary>
    public KvLimits Limits { get; set; }

    public LogIndex Index { get; private set; }

    public byte[] Snapshot => Write(Machine.Cut());

    /// <summary>The changes since the last snapshot.</summary>
    public byte[] Changes => Write(Machine.CutChanges());

    /// <summary>Makes a store with a history and one client.</summary>
    public static KvRig WithHistory(KvOptions? options = null) =>
        new(options ?? new KvOptions(), clients: 1, KvCommands.Of(KvRequest.BeginHistory));

    /// <summary>Leaves room for a few values in memory.</summary>
    public static KvOptions OnDisk(KvOptions options) => options with
    {
        ValueMemory = new ValueMemory(20, () => new ArrayScratchFile(), smallestBytes: 1),
    };

    public static byte[] Write(ISnapshotCut cut)
    {
        using (cut)
        {
            var writer = new ArrayBufferWriter<byte>();
            while (cut.WriteNext(writer))
            {
            }

            return writer.WrittenSpan.ToArray();
        }
    }

    /// <summary>Restores a whole state and later changes.</summary>
    public static void RestoreParts(KvStateMachine machine, IEnumerable<byte[]> parts)
    {
        var restore = machine.BeginRestore();
        foreach (var (i, part) in parts.Index())
        {
            if (i > 0)
                restore.BeginChanges();
            restore.Read(part);
        }

        restore.Complete();
    }

    public static void Restore(KvStateMachine machine, ReadOnlyMemory<byte> snapshot, int pieceBytes = 7)
    {
        var restore = machine.BeginRestore();
        for (; !snapshot.IsEmpty; snapshot = snapshot[Math.Min(pieceBytes, snapshot.Length)..])
            restore.Read(snapshot.Span[..Math.Min(pieceBytes, snapshot.Length)]);
        restore.Complete();
    }

    /// <summary>Encodes a command and applies it. The other replicas must give the same result.</summary>
    public KvResult Apply(KvCommand command, params ReadOnlySpan<KvStateMachine> replicas)
    {
        var own = Own(command);
        Index = Index.Next;
        var bytes = KvCommandCodec.Encode(own);
        var result = Machine.Apply(Index, bytes);
        foreach (var replica in (ReadOnlySpan<KvStateMachine>)[InMemory, .. replicas])
            Xunit.Assert.Equal(KvResults.Describe(result), KvResults.Describe(replica.Apply(Index, bytes)));
        if (result.Session is { } opened)
            _sessions[command.ClientId] = opened.Client;
        return result;
    }

    /// <summary>Applies the next request of client 1, which acknowledges all earlier ones.</summary>
    public KvResult Execute(KvRequest request) =>
        Apply(KvCommands.Of(request, number: (ulong)Index.Value, first: (ulong)Index.Value));

    /// <summary>The command as the client's session sends it.</summary>
    public KvCommand Own(KvCommand command) =>
        command.Operation != KvOperation.OpenSession && _sessions.TryGetValue(command.ClientId, out var session)
            ? command with { ClientId = session, Limits = Limits }
            : command with { Limits = Limits };

    public string? Value(string key) => KvCommands.Text(Machine.Read(key));
}
