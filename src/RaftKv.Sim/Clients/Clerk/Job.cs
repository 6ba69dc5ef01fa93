using System.Diagnostics;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>One operation of a client. It is an incident, and may make several calls.</summary>
/// <param name="Client">The client.</param>
/// <param name="Connection">The Clerk that the client had when the operation began.</param>
/// <param name="Draw">Draws the arguments.</param>
/// <param name="Cancellation">Ends the operation. Most operations are never cancelled, and so must end.</param>
internal sealed record Job(
    StoreClient Client, StoreClient.Connection Connection, RequestDraws Draw, CancellationTokenSource Cancellation)
{
    private readonly long _beganTimestamp = Client.Platform.Time.GetTimestamp();

    public TimeSpan Began { get; } = Client.World.Now;

    /// <summary>The operation's age on the client's own clock, which may skip.</summary>
    public TimeSpan Elapsed => Client.Platform.Time.GetElapsedTime(_beganTimestamp);

    /// <summary>The name and the text that <see cref="Announce"/> has given the operation.</summary>
    public string? Title { get; private set; }

    /// <summary>The operation's result, for the trace.</summary>
    public string Outcome { get; set; } = "";

    /// <summary>Whether the operation may end with a <see cref="KvRejectedException"/>.</summary>
    public bool MayBeRejected { get; set; }

    /// <summary>Whether the operation is an incident. The others must run to their end.</summary>
    public bool IsDrawn => Incident is not null;

    public Incident? Incident { get; set; }

    /// <summary>Whether no other server may answer in the place of the chosen one.</summary>
    public bool AsksOneServer { get; set; }

    public Clerk Clerk => Connection.Clerk;

    public CancellationToken Token => Cancellation.Token;

    /// <summary>The store when the operation began.</summary>
    public CheckedStore Store { get; } = Client.Mix.Store;

    public TimeSpan Now => Client.World.Now;

    /// <summary>Writes the call of an operation to the trace that is more than a request.</summary>
    public void Announce(string text)
    {
        var scheduler = Client.World.Scheduler;
        Title = $"{Client.NextName()} {text}";
        scheduler.Record(scheduler.Current, TraceKind.Client, 0, 0, $"calls {Title}");
    }

    /// <summary>Adds to the announcement what the operation has decided only after its first call.</summary>
    public void Specify(string text)
    {
        var world = Client.World;
        Title += $": {text}";
        if (!world.Trace.IsRecording)
            return;
        world.Trace.Incident = Incident;
        world.Scheduler.Remark(world.Scheduler.Current, TraceKind.Membership, Title);
        world.Trace.Incident = null;
    }

    /// <summary>Fails the seed unless a condition holds.</summary>
    public void Require(bool condition, string property, string problem)
    {
        if (!condition)
            Store.Oracle.Fail(property, $"{Title} {problem}".TrimStart());
    }

    public Task WaitAsync(TimeSpan time, CancellationToken cancellationToken = default) =>
        Task.Delay(time, Client.Platform.Time, cancellationToken);

    public Task<KvResult> ExecuteAsync(KvRequest request) =>
        CallAsync(request, () => Clerk.ExecuteAsync(request, Token), (answer, result) => answer == result);

    /// <summary>
    /// Calls a method of the Clerk. <see cref="CheckedCalls"/> compares the result of its request with the model. This
    /// checks what the method adds: the request that it sends, the answer that it makes, and its exceptions.
    /// </summary>
    public async Task<T> CallAsync<T>(KvRequest request, Func<ValueTask<T>> method, Func<T, KvResult, bool> agrees)
    {
        const string Property = "a method does what it says";
        Connection.Calls.Last = null;
        var calledAt = Client.Platform.Time.GetTimestamp();
        var caller = Activity.Current;
        var pending = method();
        if (Connection.Calls.Last is not { } call)
            return await pending;
        RequireInTrace(call, caller);
        if (!ReferenceEquals(call.Request, request) && call.Text != CallText.Of(request))
            Require(false, Property, $"{call} is sent for {CallText.Short(CallText.Of(request))}");
        try
        {
            var answer = await pending;
            if (!agrees(answer, call.Result))
                Require(false, Property, $"{call} returns {answer} for {CallText.Short(CallText.Of(call.Result))}");
            return answer;
        }
        catch (KvRejectedException rejected)
        {
            Client.Mix.Store.Rejected(call, rejected.Refusal, rejected.Message);
            Client.Reach(rejected.Refusal?.Reason == KvReason.Compacted, Checks.Situation.RevisionCompacted);
            MayBeRejected = true;
            throw;
        }
        catch (ClerkUnavailableException)
        {
            Client.Reach(RequestRules.Writes(request), Checks.Situation.WriteGivenUpInTime);
            var timeout = Connection.Options.OperationTimeout;
            var waited = Client.Platform.Time.GetElapsedTime(calledAt);
            Require(timeout > TimeSpan.Zero && waited >= timeout, Property, $"{call} gives up too early");
            throw;
        }
        finally
        {
            RequireInTime(call, Client.Platform.Time.GetElapsedTime(calledAt));
        }
    }

    private void RequireInTrace(Call call, Activity? caller)
    {
        if (Activity.Current != caller)
            Require(false, SpanCheck.Property, $"{call} replaces the current span of its caller");
        if (call.Operation.Trace is { } span && span.Parent != caller)
            Require(false, SpanCheck.Property, $"{call} is outside the trace of its caller");
    }

    /// <summary>A call ends within its time-out, plus the time for which a server may hold a watch.</summary>
    private void RequireInTime(Call call, TimeSpan waited)
    {
        var timeout = call.Operation.Timeout ?? Connection.Options.OperationTimeout;
        var held = call.Request.Operation == KvOperation.Watch ? call.Request.Time : TimeSpan.Zero;
        if (timeout > TimeSpan.Zero && !Store.Oracle.ClocksSkip && waited - timeout - LeaseLife.Rounding > held)
            Require(false, "a call ends within its time-out", $"{call} ends after {waited} instead of {timeout}");
    }
}
