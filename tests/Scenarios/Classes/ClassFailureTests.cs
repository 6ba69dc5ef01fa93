using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>Exceptions, slow work, a full memory and a state that cannot be stored stop no server.</summary>
public sealed class ClassFailureTests
{
    [Fact]
    public void An_exception_is_an_answer_and_its_changes_stay() => ClassLab.Run<Notes>(async lab =>
    {
        var failure =
            await Assert.ThrowsAsync<MethodFailedException>(() => lab.Client<Notes>().CallAsync(n => n.Add("")));
        Assert.Equal(("Notes.Add", nameof(IndexOutOfRangeException)), (failure.Method, failure.ExceptionType));
        Assert.Equal(1, await lab.Client<Notes>().CallAsync(n => n.Count()));
        await lab.RestAsync();
        Assert.All(lab.Cluster.Servers, server => Assert.Equal(1, server.Class!.Health.Exceptions));
        Assert.Empty(lab.Faults);
    });

    [Theory]
    [InlineData(typeof(Notes), typeof(FormatException), false)]
    [InlineData(typeof(Notes), typeof(EndOfStreamException), false)]
    [InlineData(typeof(Notes), typeof(OutOfMemoryException), true)]
    [InlineData(typeof(Notes), typeof(InsufficientExecutionStackException), true)]
    [InlineData(typeof(Notes), typeof(IOException), true)]
    [InlineData(typeof(Notes), typeof(FileNotFoundException), true)]
    [InlineData(typeof(StrictNotes), typeof(FormatException), true)]
    public void A_failure_of_one_server_is_no_result_even_if_it_is_wrapped(Type type, Type exception, bool stops)
    {
        var code = ReplicatedClass.ForServer(type);
        var call =
            code.Methods.Single(method => method.Name == nameof(Notes.Throw)).Encode([exception.FullName], code.Rules);
        Assert.Equal(stops, Record.Exception(() => code.Create().Run(call)) is InvalidOperationException);
    }

    [Fact]
    public void A_snapshot_that_cannot_be_loaded_leaves_the_log() => ClassLab.Run<Notes>(async lab =>
    {
        var (notes, replica) = (lab.Client<Notes>(), lab.Cluster.Leader.Replica);
        var before = replica.Raft.Snapshot;
        await notes.CallAsync(n => n.Add("a"));
        await notes.CallAsync(n => n.Add("b"));
        await notes.CallAsync(n => n.Blank());
        replica.Snapshots.TakeNow();
        await lab.RestAsync();
        Assert.Equal(before, replica.Raft.Snapshot);
        Assert.Contains("two equal items", Assert.Single(lab.Faults), StringComparison.Ordinal);
        await notes.CallAsync(n => n.Clear());
        await lab.RestAsync();
        Assert.Empty(lab.Faults);
        Assert.NotEqual(before, replica.Raft.Snapshot);
    });

    [Fact]
    public void A_full_state_is_announced_and_can_shrink() => ClassLab.Run<Notes>(
        async lab =>
        {
            var notes = lab.Client<Notes>();
            var wasWarned = false;
            var full = await Assert.ThrowsAsync<KvRejectedException>(async () =>
            {
                for (var length = 10_000; length < 10_100; length++)
                {
                    await notes.CallAsync(n => n.Add(new string('a', length)));
                    var status = await lab.Clerk.GetStatusAsync(lab.Cluster.AddressOf(1));
                    wasWarned |= status.Warnings.Count > 0;
                }
            });
            Assert.Equal((KvReason.StoreFull, true), (full.Refusal?.Reason, wasWarned));
            await lab.RestAsync();
            await notes.CallAsync(n => n.Clear());
            Assert.Equal('b', await notes.CallAsync(n => n.Add("b")));
        },
        lab => lab.MemoryBytes = 4 << 20);

    [Fact]
    public void A_slow_query_runs_once() => ClassLab.Run<Notes>(async lab =>
    {
        var runs = 0;
        foreach (var server in lab.Cluster.Servers)
            lab.ReplaceWorker(server, job => ClassLab.AfterAsync(lab.Rig, Rig.Ms(5000), job + (() => runs++)));
        Assert.Equal(0, await lab.Client<Notes>().CallAsync(n => n.Count()));
        await lab.RestAsync();
        Assert.Equal(1, runs);
    });

    [Fact]
    public void Entries_are_committed_but_not_applied_during_a_snapshot() => ClassLab.Run<Notes>(async lab =>
    {
        await lab.Client<Notes>().CallAsync(n => n.Add("a"));
        var replica = lab.Cluster.Leader.Replica;
        lab.ReplaceWorker(lab.Cluster.Leader, job => ClassLab.AfterAsync(lab.Rig, Rig.Ms(5000), job));
        replica.Snapshots.TakeNow();
        var call = lab.Client<Notes>().CallAsync(n => n.Add("b"));
        await lab.Rig.SleepAsync(Rig.Moment);
        Assert.Equal(replica.Applied.Next, replica.Raft.CommitIndex);
        Assert.Equal('b', await call);
    });

    private sealed record Note
    {
        public string Text { get; set; } = "";
    }

    [ClassVersion(1)]
    private class Notes
    {
        private readonly HashSet<Note> _notes = [];

        public char Add(string text)
        {
            _notes.Add(new Note { Text = text });
            return text[0];
        }

        public void Blank() => _notes.ToList().ForEach(note => note.Text = "");

        public void Throw(string type) => throw new AggregateException(
            new ArgumentException($"{_notes.Count}"),
            new InvalidOperationException("", (Exception?)Activator.CreateInstance(Type.GetType(type)!)));

        [FreesMemory]
        public void Clear() => _notes.Clear();

        [Query]
        public int Count() => _notes.Count;
    }

    [ClassVersion(1, StopsOnException = true)]
    private sealed class StrictNotes : Notes;
}
