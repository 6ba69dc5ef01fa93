using System.IO.Hashing;
using System.Text;
using RaftKv.Classes.Json;
using RaftKv.KeyValue;
using RaftKv.Scheduling;

namespace RaftKv.Classes;

/// <summary>An object of the user's class, under the rules of one version.</summary>
internal sealed class ClassInstance(
    ReplicatedClass replicated, ClassRules rules, object value, ClassTimers timers, IdempotencyKeys keys)
    : IHostedInstance
{
    /// <summary>The name of the keys' hash in a survey.</summary>
    public const string NameOfKeys = "the idempotency keys";

    /// <summary>The assumed memory for each byte of a serializer that we cannot look into.</summary>
    private const int HeapBytesPerByte = 3;

    /// <summary>The most timers that one entry runs. All servers must agree on it.</summary>
    private const int TimersPerEntry = 100;

    private readonly TimerCalls _timerCalls = new(replicated, rules);
    private readonly KeyedCommands _commands = new(rules, keys);

    // The timer that has kept a version from beginning at the last search.
    private (long Number, string Reason)? _lostTimer;

    public object Value => value;

    public ReplicatedClass Class => replicated;

    public ClassRules Rules => rules;

    public int OldestReader => rules.HasAllFields ? rules.Number : replicated.Newest.Number;

    public ClassTimers Timers => timers;

    public IdempotencyKeys Keys => keys;

    public PendingTimer? NextTimer => timers.Next;

    public long? NextKeyExpiryMs => keys.NextExpiryMs;

    public string? TimerObstacle => _lostTimer is var (number, reason) && timers.Has(number) ? reason : null;

    public CallOutcome Run(KvRequest request, CallInput input = default)
    {
        // A logged call may have thrown at an enum member newer than its version. What callers were told must stay.
        if (input.LoggedResult == ClassMethod.HashOfUnstorable)
        {
            var asLogged = new ClassInstance(replicated, rules.WithoutNewNames, value, timers, keys);
            return asLogged.Run(request, input with { LoggedResult = null });
        }

        // A new cluster answers queries before its first version begins.
        if (!request.IsReadOnly)
            replicated.RequireKnown(rules.Number);
        using var context = new CallContext(rules.Number) { Instance = this, Request = request, Input = input };
        if (request.Key == LeaderCalls.Expire.Key)
            return _commands.Expire(input.TimeMs);
        return request.Key == LeaderCalls.Timers.Key
            ? RunTimers(input.TimeMs, replicated.MetricsOf(input))
            : _commands.Run(replicated.MethodOf(request), value, request, input, replicated.MetricsOf(input));
    }

    public byte[] Save() => rules.Number > 0 ? keys.PutBefore(timers.PutBefore(Serialize())) : Serialize();

    public StateSnapshot TakeSnapshot() => HeapGuard.Run(replicated.Heap, guard =>
    {
        var bytes = Save();
        return new StateSnapshot(bytes, guard.LoadedBytes, guard.LargestField);
    });

    public StateSurvey Survey(HostedVersion? blocked = null) => HeapGuard.Run(replicated.Heap, guard =>
    {
        var removed = blocked is null ? null : new RemovedCases(replicated.RulesOf(blocked).State.Format!);
        var (bytes, heapBytes, fields) = SurveyValue(removed);
        var ofTimers = timers.PutBefore([]);
        heapBytes += ofTimers.Length + ((long)ClassTimers.HeapBytesOfOne * timers.Count);
        var hasValues = fields is [{ ValueHash: not null }, ..];
        List<FieldHash> hashes =
            [new("the timers", XxHash3.HashToUInt64(ofTimers), hasValues ? _timerCalls.HashOfValues(timers) : null)];
        if (rules.KeyLifetimeMs > 0)
            hashes.Add(new FieldHash(NameOfKeys, keys.Hash, hasValues ? keys.Hash : null));
        return new StateSurvey(bytes + ofTimers.Length + keys.Bytes, heapBytes + keys.HeapBytes, [.. hashes, .. fields])
        {
            Obstacle = ObstacleOf(removed?.Found),
            LargestField = keys.HeapBytes > heapBytes ? $"({NameOfKeys})" : guard.LargestField,
        };
    });

    public bool ReloadsFor(HostedVersion version) => ChangeTo(version).ChangesFields;

    /// <summary>
    /// Passes the state through a snapshot of the old version, if fields come or go. So new fields begin with their
    /// initial values on every server, whatever the new code has written to them before.
    /// </summary>
    /// <exception cref="IOException">This code cannot convert the arguments of a timer.</exception>
    public ClassInstance Upgrade(HostedVersion version, bool convertsTimers, Action<byte[]>? reloaded = null)
    {
        var change = ChangeTo(version);
        if (convertsTimers)
            ConvertTimers(version, change);
        if (!change.ChangesFields)
            return new ClassInstance(replicated, replicated.RulesOf(version).RequireFit(), value, timers, keys);
        try
        {
            var state = Save();
            var upgraded = replicated.Load(state, version);
            reloaded?.Invoke(state);
            return upgraded;
        }
        catch (Exception unstorable) when (unstorable is NotSupportedException or InvalidDataException)
        {
            // The next snapshot reports it. The new version may have the command that repairs the state.
            return new ClassInstance(replicated, replicated.RulesOf(version), value, timers, keys);
        }
    }

    public string? FindObstacle(HostedVersion version)
    {
        var change = ChangeTo(version);
        var newer = replicated.RulesOf(version);
        _lostTimer = null;
        if (change.RemovesCases && ObstacleOf(FindRemovedCase(newer)) is { } held)
            return held;
        _timerCalls.Convert(timers, newer, change, out _lostTimer);
        return _lostTimer?.Reason ?? (change.ChangesFields ? WhyTooLargeToReload(version) : null);
    }

    /// <summary>Refuses newer code that would stop when one of the pending timers is due.</summary>
    /// <exception cref="InvalidDataException">The message names the timer.</exception>
    public ClassInstance RequireReadableTimers()
    {
        foreach (var timer in rules.Number < replicated.Newest.Number ? timers.All : [])
            _timerCalls.RequireReadable(timer);
        return this;
    }

    IHostedInstance IHostedInstance.Upgrade(HostedVersion version, bool convertsTimers, Action<byte[]>? reloaded) =>
        Upgrade(version, convertsTimers, reloaded);

    private static string? ObstacleOf(string? held) => held is null ? null : $"{held}, which that version removes";

    private VersionChange ChangeTo(HostedVersion version) => new(replicated.Schema!, rules.Version, version);

    /// <summary>Once a version is in the log, a server that lacks the memory for it can only stop.</summary>
    private string? WhyTooLargeToReload(HostedVersion version)
    {
        try
        {
            // A survey does not see the new fields, but the heap has their initial values already.
            var safeBytes = new MemoryPolicy(replicated.Heap.LimitBytes).SmallStoreBytes;
            if (replicated.Heap.UsedBytes > safeBytes || Survey().MemoryBytes > safeBytes)
                replicated.Check(TakeSnapshot(), version);
            return null;
        }
        catch (InsufficientMemoryException tooLarge)
        {
            return tooLarge.Message;
        }
        catch (Exception unstorable) when (unstorable is NotSupportedException or InvalidDataException)
        {
            // Such a state is not reloaded.
            return null;
        }
    }

    private string? FindRemovedCase(ClassRules newer)
    {
        using var context = new CallContext(rules.Number);
        var removed = new RemovedCases(newer.State.Format!);
        try
        {
            GraphWriter.Search(value, replicated.Type, rules.State.Format!, removed);
        }
        catch (NotSupportedException)
        {
            // The snapshots report it. The new version may have the command that repairs the state.
        }

        return removed.Found;
    }

    private void ConvertTimers(HostedVersion version, VersionChange change)
    {
        var converted = _timerCalls.Convert(timers, replicated.RulesOf(version), change, out var lost);
        // The leader has converted all of them, so it has other code.
        if (lost is var (_, reason))
            throw new IOException($"{replicated.Name} cannot begin version {version.Number}: {reason}");
        using var promotion = new EarlyPromotion(replicated.Heap);
        foreach (var (number, call) in converted)
        {
            timers.Replace(number, call);
            promotion.Step();
        }
    }

    /// <summary>Runs due timers until one throws. The result is a hash of their numbers and results.</summary>
    private CallOutcome RunTimers(long timeMs, MethodMetrics? metrics)
    {
        var all = default(CallOutcome);
        var (hash, ofValues) = (0UL, 0UL);
        List<EndedTimer> endedTimers = [];
        for (var count = 0; count < TimersPerEntry && all.Failure is null && timers.Next?.DueMs <= timeMs; count++)
        {
            var timer = timers.Next;
            timers.Remove(timer.Number);
            var (ended, run) = _timerCalls.Run(value, timer, metrics);
            endedTimers.Add(ended);
            if (run is not { } outcome)
                continue;
            var (bytes, plain) = outcome.Hash();
            hash = HashMixer.Mix(hash, HashMixer.Mix((ulong)timer.Number, bytes));
            ofValues = HashMixer.Mix(ofValues, HashMixer.Mix((ulong)timer.Number, plain));
            all = outcome with { GrowthBytes = all.GrowthBytes + outcome.GrowthBytes };
        }

        return all with { Result = ResultOf(hash), Plain = ResultOf(ofValues), AsLogged = null, Timers = endedTimers };

        static KvResult ResultOf(ulong hash) =>
            new(KvStatus.Ok, Encoding.UTF8.GetBytes($"{hash:x}")) { Succeeded = true };
    }

    private byte[] Serialize() => Storing(() => rules.State.Serialize(value, replicated.Type));

    private StateSurvey SurveyValue(RemovedCases? removed)
    {
        if (!replicated.HasOwnSerializer)
        {
            var survey = Storing(() => GraphWriter.Survey(value, replicated.Type, rules.State.Format!, removed));
            return rules.HasAllFields ? survey : survey with { Fields = [] };
        }

        var bytes = Serialize();
        FieldHash[] whole = rules.Version == replicated.Newest ? [new("the state", XxHash3.HashToUInt64(bytes))] : [];
        return new StateSurvey(bytes.Length, HeapBytesPerByte * bytes.LongLength, whole);
    }

    /// <summary>A user's serializer may throw anything.</summary>
    private TResult Storing<TResult>(Func<TResult> store)
    {
        using var context = new CallContext(rules.Number);
        try
        {
            return store();
        }
        catch (Exception failure)
            when (rules.Number > 0 && failure is not NotSupportedException && !LocalFailures.Include(failure))
        {
            throw new NotSupportedException(failure.Message, failure);
        }
    }
}
