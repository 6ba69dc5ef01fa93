using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Google.Protobuf;
using RaftKv.CoreRigs;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Exit;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Scenarios.Etcd;
using RaftKv.Scheduling;
using RaftKv.Server;
using RaftKv.Sim.Checks.Etcd;
using Xunit;
using static RaftKv.Scenarios.Etcd.MeteredMember;

namespace RaftKv.Scenarios.KeyValue;

/// <summary>
/// Compares the account of memory with the live heap. No other test may allocate meanwhile.
/// <c>EncodingMemoryTests</c> has what a call allocates in gRPC and JSON.
/// </summary>
[CollectionDefinition(nameof(HeapAccountTests), DisableParallelization = true)]
[Collection(nameof(HeapAccountTests))]
public sealed class HeapAccountTests
{
    /// <summary>The objects of an empty store, and those of the test runner.</summary>
    private const int FixedBytes = 100_000;

    /// <summary>The header of an array.</summary>
    private const int ArrayBytes = 24;

    private readonly List<string> _wrong = [];

    private static int Loads =>
        int.TryParse(Environment.GetEnvironmentVariable("RAFTKV_HEAP_LOADS"), out var loads) ? loads : 20;

    [Fact]
    public void The_account_of_a_store_is_within_15_percent_of_the_heap_also_after_a_restore() =>
        ForSeeds(Loads, seed =>
        {
            var (filled, snapshot, options) = Fill(seed);
            Compare($"seed {seed}", filled - Measure(options.Memory!));
            var restored = Restore(snapshot, options);
            Compare($"seed {seed}, restored", restored - Measure(options.Memory!));
            GC.KeepAlive(snapshot);
        });

    [Fact]
    public void So_is_that_of_watches() => ForMembers(6, async (member, random) =>
    {
        var keyBytes = Any(random, 8, 40, 500);
        var isRange = Any(random, false, true);
        await member.FillAsync("k", keys: 1);
        var stream = await member.CallAsync(Watch(Below("k")));
        var before = Measure(member.Services.Memory);
        for (var i = 0; i < 5_000; i++)
        {
            var name = $"{i}".PadRight(keyBytes);
            stream.Send(Watch(isRange ? Below(name) : new RangeRequest { Key = Bytes(name) }));
        }

        await member.Rig.SleepAsync(Rig.Moment);
        stream.Responses.Clear();
        Compare($"keys of {keyBytes} bytes, ranges: {isRange}", Measure(member.Services.Memory) - before);
    });

    [Fact]
    public void So_is_that_of_users_with_their_permissions_and_tokens() => ForMembers(8, async (member, random) =>
    {
        await member.FillAsync("k", keys: 1);
        var users = DrawUsers(random);
        var value = StoredUsers.NextValue(users, member.Rig.Platform.Entropy);
        var account = member.Services.Memory;
        var before = Measure(account);
        // Without the log, because the simulated disk is in the same heap.
        Apply(member, KvRequest.CompareAndSwap(UserRules.Key, null, value));
        var decoded = Measure(account);
        Compare("users", decoded - before);

        var rules = member.Server.GuardNode();
        foreach (var user in users.Users)
            rules.AccessOf(user.Name)!.MayRead(new KvScan());
        var permitted = Measure(account);
        Compare("permissions", permitted - decoded);

        for (var i = 1; i <= 3_000; i++)
        {
            var token = Tokens.Create(users, users.Users[0], member.Rig.Platform.Time.GetUtcNow().AddMinutes(i));
            var read = new RangeRequest { Key = users.Roles[0].Permissions[0].Key, Serializable = true };
            Assert.Null(await new LabCall(member.Services, read, new Login("", Token: token)).End);
        }

        Compare("tokens", Measure(account) - permitted);
        GC.KeepAlive(value);
    });

    /// <summary>An answer must count the bytes that it shares with the store: it can outlive its keys.</summary>
    [Fact]
    public void So_is_that_of_an_answer_that_waits_for_its_client() => ForMembers(20, async (member, random) =>
    {
        var keyBytes = Any(random, 8, 40, 500);
        var value = Bytes(new('v', Any(random, 0, 10, 200, 5_000)));
        var range = new RangeRequest(Below("k"))
        {
            KeysOnly = Any(random, false, false, true),
            SortOrder = Any(random, RangeRequest.Types.SortOrder.None, RangeRequest.Types.SortOrder.Descend),
            Serializable = true,
        };
        var transaction = new TxnRequest { Success = { new RequestOp { RequestRange = range } } };
        var request = Any<IMessage>(random, range, transaction);
        var keys = 4_000_000 / (200 + keyBytes + value.Length);
        var puts = Enumerable.Range(0, keys)
            .Select(i => new PutRequest { Key = Bytes($"k/{i}".PadRight(keyBytes)), Value = value })
            .Select(put => new RequestOp { RequestPut = put });
        foreach (var batch in puts.Chunk(100))
            await member.CallAsync(new TxnRequest { Success = { batch } });
        var before = Measure(member.Services.Memory);

        var call = new UnreadCall(request);
        var end = member.Services.RunAsync(MethodPaths.Of(request), call);
        await member.Rig.SleepAsync(Rig.Moment);
        Assert.False(end.IsCompleted);
        var waiting = Measure(member.Services.Memory) - before;

        var sharedValue = range.KeysOnly || value.Length <= 1_024 ? 0 : value.Length;
        var shared = keys * (sharedValue + (value.IsEmpty ? ArrayBytes + keyBytes : 0));
        Compare($"{keyBytes} + {value.Length} bytes, {request}", waiting with { Live = waiting.Live + shared });
        call.Cancel();
        await end;
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Encoding_an_answer_of_4_MB_holds_no_copy_of_it(bool isJson) => ForSeeds(6, seed =>
    {
        const int BufferBytes = 500_000;
        var value = Bytes(new('v', 1 << (3 * seed)));
        var pair = new RaftKv.Etcd.Protocol.KeyValue { Key = Bytes(new('k', 100)), Value = value };
        var response = new RangeResponse { Kvs = { Enumerable.Repeat(pair, 4_000_000 / pair.CalculateSize()) } };
        var unread = new Pipe();
        using var call = HttpCalls.NewCall(isJson, [], unread.Writer.AsStream());
        var before = Measure(new MemoryAccount());

        var sending = call.WriteAsync(response, default).AsTask();

        Assert.False(sending.IsCompleted);
        if ((Measure(new MemoryAccount()) - before).Live is > BufferBytes and var held)
            _wrong.Add($"values of {value.Length} bytes: the call holds {held} bytes");
    });

    private static T Any<T>(Random random, params ReadOnlySpan<T> choices) => choices[random.Next(choices.Length)];

    private static UserStore DrawUsers(Random random)
    {
        var (users, roles, permissions) = Any(random, (3_000, 1, 1), (1_500, 1_500, 1), (100, 20, 200));
        var nameBytes = Any(random, 5, 60);
        var password = new Password { Salt = Bytes(new('s', 16)), Hash = Bytes(new('h', 64)) };
        var store = new UserStore { Enabled = true };
        var granted = Enumerable.Range(0, permissions).Select(i => Below(Name(i)))
            .Select(range => new Permission { Key = range.Key, RangeEnd = range.RangeEnd });
        for (var i = 0; i < roles; i++)
            store.Roles.Add(new RaftKv.Etcd.Protocol.Role { Name = Name(i), Permissions = { granted } });
        for (var i = 0; i < users; i++)
            store.Users.Add(new User { Name = Name(i), Password = password, Roles = { Name(i % roles) } });
        return store;

        string Name(int number) => $"{number}".PadRight(nameBytes, 'x');
    }

    private static void Apply(MeteredMember member, KvRequest request)
    {
        var store = member.Server.StateMachine;
        var index = member.Server.Replica.Raft.AppliedIndex.Next;
        var client = store.Apply(index, KvCommands.Open(1)).Session!.Client;
        var command = new KvCommand(request, client, new RequestId(1), new RequestId(1));
        Assert.True(store.Apply(index.Next, KvCommandCodec.Encode(command)).Succeeded);
    }

    /// <summary>The keys in the sessions' results that share their bytes. A restore gives each a copy.</summary>
    private static long SharedKeyBytes(KvState state)
    {
        var seen = state.Store.InKeyOrder().Concat(state.Deleted.InKeyOrder())
            .Select(entry => entry.Key.SharedBytes).ToHashSet();
        return state.Sessions.Groups.SelectMany(group => group.OldestFirst).SelectMany(session => session.Results)
            .SelectMany(remembered => remembered.Result.Results ?? [remembered.Result])
            .SelectMany(result => result.Page?.Items ?? [])
            .Sum(item => seen.Add(item.Key.SharedBytes) ? 0L : ArrayBytes + item.Key.Length);
    }

    private static Usage Measure(MemoryAccount account)
    {
        GC.Collect();
        return new Usage(account.TotalBytes, GC.GetGCMemoryInfo(GCKind.FullBlocking).PromotedBytes);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static (Usage Usage, byte[] Snapshot, KvOptions Options) Fill(int seed)
    {
        var account = new MemoryAccount();
        var load = new HeapLoad(seed, account);
        // These two fill the runtime's pools, so they must not come between two measurements.
        var shared = SharedKeyBytes(load.Store.State);
        var snapshot = KvRig.Write(load.Store.Cut());
        // The cut has closed a block of the history. In a server, the next command enters that in the account.
        load.Store.State.Memory.Measure();
        var usage = Measure(account);
        load.Store.Close();
        return (usage with { Live = usage.Live + shared }, snapshot, load.Options);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static Usage Restore(byte[] snapshot, KvOptions options)
    {
        var store = new KvStateMachine(options);
        KvRig.RestoreParts(store, [snapshot]);
        var usage = Measure(options.Memory!);
        store.Close();
        return usage;
    }

    private void ForMembers(int seeds, Func<MeteredMember, Random, Task> load) =>
        ForSeeds(seeds, seed => Run(member => load(member, new Random(seed))));

    private void ForSeeds(int seeds, Action<int> load)
    {
        for (var seed = 1; seed <= seeds; seed++)
        {
            load(seed);
            // The runtime fills and trims its pools at times of its own. An error of the account repeats.
            for (var repetition = 0; repetition < 3 && _wrong.Count > 0; repetition++)
            {
                _wrong.Clear();
                load(seed);
            }

            Assert.True(_wrong.Count == 0, string.Join('\n', _wrong));
        }
    }

    private void Compare(string load, Usage usage)
    {
        if (Math.Abs(usage.Counted - usage.Live) > (0.15 * usage.Live) + FixedBytes)
            _wrong.Add($"{load}: {usage.Counted} bytes are counted, and {usage.Live} live");
    }

    private readonly record struct Usage(long Counted, long Live)
    {
        public static Usage operator -(Usage left, Usage right) =>
            new(left.Counted - right.Counted, left.Live - right.Live);
    }

    /// <summary>Keeps its response as a real connection does: a long list is converted only while it is sent.</summary>
    private sealed class UnreadCall(IMessage request) : Call
    {
        private readonly List<object> _unsent = [];

        public override string? Token => null;

        public override bool RequiresLeader => false;

        public override ClientConnection Connection { get; } = new();

        protected override void Add(IMessage response) => _unsent.Add(response);

        protected override ValueTask<bool> SendAsync() => new RaftKv.Etcd.Calls.Signal().TryWaitAsync(Cancellation);

        protected override ValueTask<bool> SendAsync(ListResponse list)
        {
            _unsent.Add(list);
            return SendAsync();
        }

        protected override ValueTask<IMessage?> ReceiveAsync(MessageParser parser) => new(request);
    }
}
