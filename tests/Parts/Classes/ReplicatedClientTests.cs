using System.Buffers;
using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.KeyValue;
using Samples;
using Xunit;

namespace RaftKv.Parts.Classes;

/// <summary>A typed client and one server that hosts its class.</summary>
public sealed class ReplicatedClientTests
{
    [Fact]
    public async Task Commands_and_queries_return_their_results_and_refusals()
    {
        await using var store = await StartAsync<Bookings>();
        var bookings = new ReplicatedClient<Bookings>(store.Clerk);
        var guests = new[] { "zoë" };
        Assert.Equal(new Ticket(1, 12, "zoë"), await bookings.CallAsync(b => b.Book(3 * 4, guests[0])));
        var refusal = await Assert.ThrowsAsync<CommandRefusedException>(
            () => bookings.CallAsync(b => b.Book(12, "bob")));
        Assert.Equal("seat 12 belongs to zoë", refusal.Message);
        Assert.Equal([new Ticket(1, 12, "zoë")], await bookings.CallAsync(b => b.Tickets()));
    }

    [Fact]
    public async Task A_wrong_call_is_refused_before_the_log_and_the_server_goes_on()
    {
        await using var store = await StartAsync<Notes>();
        var notes = new ReplicatedClient<Notes>(store.Clerk);
        var newer = new ReplicatedClient<NewerNotes>(store.Clerk);
        await RejectsAsync("Notes has no method 'Clear'", newer.CallAsync(n => n.Clear()));
        await RejectsAsync("too many arguments", newer.CallAsync(n => n.Add("a", 2)));
        await RejectsAsync("it is a query here", newer.CallAsync(n => n.At(0)));
        await RejectsAsync("the argument text is null", notes.CallAsync(n => n.Add(null!)));
        await RejectsAsync("the limit is", notes.CallAsync(n => n.Add(new string('a', 2 << 20))));
        await RejectsAsync("Notes.At has thrown ArgumentOutOfRangeException", notes.CallAsync(n => n.At(5)));
        await Assert.ThrowsAsync<ArgumentException>(() => notes.CallAsync(n => n.At(0).Length));
        await Assert.ThrowsAsync<ArgumentException>(() => notes.CallAsync(n => n.Add(n.At(0))));
        await notes.CallAsync(n => n.Add("first"));
        Assert.Equal("first", await notes.CallAsync(n => n.At(0)));
    }

    [Fact]
    public async Task A_newer_class_runs_the_calls_of_an_older_client()
    {
        await using var store = await StartAsync<NewerNotes>();
        await new ReplicatedClient<Notes>(store.Clerk).CallAsync(n => n.Add("a"));
        Assert.Equal("a", await new ReplicatedClient<NewerNotes>(store.Clerk).CallAsync(n => n.At(0)));
    }

    [Fact]
    public async Task Too_long_a_result_is_reported_and_its_command_is_applied()
    {
        await using var store = await StartAsync<Notes>();
        var notes = new ReplicatedClient<Notes>(store.Clerk);
        await Assert.ThrowsAsync<InvalidOperationException>(() => notes.CallAsync(n => n.Pad(2 << 20)));
        Assert.Equal("padded", await notes.CallAsync(n => n.At(0)));
    }

    [Fact]
    public async Task A_store_without_a_class_rejects_calls()
    {
        await using var store = await TestStore.StartAsync();
        await RejectsAsync(ClassState.NeedsHost, new ReplicatedClient<Notes>(store.Clerk).CallAsync(n => n.Add("a")));
    }

    [Fact]
    public void A_tool_keeps_the_state_of_a_class_and_a_server_with_another_class_refuses_it()
    {
        var replicated = ReplicatedClass.ForServer(typeof(Notes));
        var call = replicated.Methods.Single(method => method.Info.Name == nameof(Notes.Add))
            .Encode(["a"], replicated.Rules);
        var machine = new KvStateMachine(new KvOptions { Class = replicated });
        machine.State.BeginHistory();
        machine.State.Class.Run(call);
        var snapshot = SnapshotOf(machine);

        Assert.Equal(snapshot, SnapshotOf(Restore(snapshot, new KvOptions())));
        Assert.Equal(machine.StateHash, Restore(snapshot, new KvOptions { Class = replicated }).StateHash);
        Assert.Throws<IOException>(() => Restore(snapshot, new KvOptions { IsServed = true }));
        var other = new KvOptions { Class = ReplicatedClass.ForServer(typeof(Bookings)) };
        Assert.Equal(
            "Bookings cannot load the snapshot of Notes: Bookings has no field _texts",
            Assert.Throws<IOException>(() => Restore(snapshot, other)).Message);
    }

    private static byte[] SnapshotOf(KvStateMachine machine)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using var cut = machine.Cut();
        while (cut.WriteNext(bytes))
            continue;
        return bytes.WrittenSpan.ToArray();
    }

    private static KvStateMachine Restore(byte[] snapshot, KvOptions options)
    {
        var machine = new KvStateMachine(options);
        var restore = machine.BeginRestore();
        restore.Read(snapshot);
        restore.Complete();
        return machine;
    }

    private static Task<TestStore> StartAsync<T>() =>
        TestStore.StartAsync(new KvOptions { Class = ReplicatedClass.ForServer(typeof(T)) });

    private static async Task RejectsAsync(string reason, Task call) => Assert.Contains(
        reason, (await Assert.ThrowsAsync<KvRejectedException>(() => call)).Message, StringComparison.Ordinal);

    private sealed class Notes
    {
        private readonly List<string> _texts = [];

        public void Add(string text) => _texts.Add(text);

        public string Pad(int length)
        {
            _texts.Add("padded");
            return new string(' ', length);
        }

        [Query]
        public string At(int position) => _texts[position];
    }

    private sealed class NewerNotes
    {
        private readonly List<string> _texts = [];

        public void Add(string text, int copies = 1) => _texts.AddRange(Enumerable.Repeat(text, copies));

        public void Clear() => _texts.Clear();

        public string At(int position) => _texts[position];
    }
}
