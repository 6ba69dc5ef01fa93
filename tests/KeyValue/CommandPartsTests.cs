using System.Buffers;
using RaftKv.Consensus;
using Xunit;

namespace RaftKv.KeyValue.Tests;

/// <summary>The rules that commands of version 8 bring.</summary>
public sealed class CommandPartsTests
{
    private const int UsersBytes = 10_000;
    private static readonly KvKey _users = "\0raftkv/users";
    private static readonly CommandParts _record = new() { Protocol = RecordedFormat.First };

    private readonly KvStateMachine _store = new(new KvOptions());
    private readonly ClientId _session;
    private long _index;

    public CommandPartsTests()
    {
        Apply(Command(KvRequest.BeginHistory));
        _session = Apply(Command(KvRequest.OpenSession)).Session!.Client;
    }

    [Fact]
    public void A_write_without_room_is_refused_unless_an_earlier_attempt_has_run()
    {
        var noRoom = new CommandParts { HasNoSpace = true };
        var applied = Command(KvRequest.Put("a", "v"));
        Apply(applied);
        var refused = Command(KvRequest.Put("b", "v"));

        Assert.Equal(KvStatus.Ok, Apply(applied with { Parts = noRoom }).Status);
        Assert.Equal(KvRefusal.OutOfSpace, Apply(refused with { Parts = noRoom }).Refusal);
        Assert.Equal(KvRefusal.OutOfSpace, Apply(refused).Refusal);
    }

    [Theory]
    [InlineData(false, 4)]
    [InlineData(true, 0)]
    public void The_history_has_no_copies_of_the_users_after_the_record(bool isRecorded, int copies)
    {
        if (isRecorded)
            Apply(Command(KvRequest.BeginHistory) with { Parts = _record });

        for (var change = 0; change < 5; change++)
            Apply(ChangeOfUsers());

        Assert.Equal(copies, _store.HistoryBytes / UsersBytes);
    }

    [Fact]
    public void A_quota_does_not_take_the_users_back_to_a_value_that_is_gone()
    {
        Apply(ChangeOfUsers() with { Parts = _record });
        var change = ChangeOfUsers(2 * UsersBytes);

        Apply(change with { Limits = new KvLimits { MaxStoreBytes = _store.MemoryBytes } });

        Assert.Equal(change.Value.Span, _store.Read(_users)!.Value.Span);
    }

    [Fact]
    public void Snapshots_have_the_users_of_their_moment_and_no_older_ones()
    {
        Apply(ChangeOfUsers() with { Parts = _record });
        var copy = new KvStateMachine(new KvOptions());
        var restore = copy.BeginRestore();
        restore.Read(WriteWhileUsersChange(_store.Cut()));
        var expected = (_store.StateHash, _store.HistoryBytes);

        restore.BeginChanges();
        restore.Read(WriteWhileUsersChange(_store.CutChanges()));
        restore.Complete();

        Assert.Equal(expected, (copy.StateHash, copy.HistoryBytes));
    }

    private ReadOnlySpan<byte> WriteWhileUsersChange(ISnapshotCut cut)
    {
        Apply(ChangeOfUsers());
        Apply(ChangeOfUsers());
        var bytes = new ArrayBufferWriter<byte>();
        while (cut.WriteNext(bytes))
            continue;
        cut.Dispose();
        return bytes.WrittenSpan;
    }

    private KvCommand ChangeOfUsers(int bytes = UsersBytes) => Command(
        KvRequest.CompareAndSwap(_users, _store.Read(_users), Enumerable.Repeat((byte)_index, bytes).ToArray()));

    private KvCommand Command(KvRequest request) => new(request, _session, new((ulong)_index + 1), new(1));

    private KvResult Apply(KvCommand command) => _store.Apply(new LogIndex(++_index), KvCommandCodec.Encode(command));
}
