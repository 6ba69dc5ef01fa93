namespace RaftKv.Sim.Programs;

/// <summary>
/// Evaluates the conditions of properties again and again. This code runs inside the client's process, so a condition
/// sees the client's static fields, and reaches the nodes through the simulated network.
/// </summary>
/// <param name="properties">The properties.</param>
/// <param name="client">The code that contains their conditions.</param>
/// <param name="fail">Fails the seed with the name of a property and the details.</param>
internal sealed class PropertyChecks(
    IReadOnlyList<ProgramProperty> properties, ProgramCode client, Action<string, string> fail)
{
    private const string IsFalse = "the condition is false";

    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(10);

    private readonly SortedDictionary<string, string> _unsettled = new(StringComparer.Ordinal);

    /// <summary>True when the faults have ended.</summary>
    public bool IsRepaired { get; set; }

    /// <summary>True during a long stall or a long recovery. Little happens then, so checks are rarer.</summary>
    public bool IsSlow { get; set; }

    /// <summary>True when the client's own code has ended.</summary>
    public bool HasClientEnded { get; private set; }

    /// <summary>The names of the properties whose condition was true at least once.</summary>
    public SortedSet<string> Reached { get; } = new(StringComparer.Ordinal);

    /// <summary>The properties that still wait for their last result, each with the reason.</summary>
    public IReadOnlyDictionary<string, string> Unsettled => _unsettled;

    /// <summary>Whether each property has its last result.</summary>
    public bool IsComplete { get; private set; } = properties.Count == 0;

    /// <summary>Runs the client, and keeps its process alive until each property has its last result.</summary>
    /// <returns>The client's exit code.</returns>
    public async Task<int> RunBesideAsync(Func<Task<int>> main)
    {
        var checks = Task.WhenAll(properties.Select(CheckAsync));
        var code = await main();
        HasClientEnded = true;
        if (code == 0)
            await checks;
        IsComplete = checks.IsCompleted;
        return code;
    }

    private async Task CheckAsync(ProgramProperty property)
    {
        while (true)
        {
            await Task.Delay(IsSlow ? _interval * 10 : _interval);
            var isAtEnd = IsRepaired && HasClientEnded;
            if (property.Kind == PropertyKind.Eventually && !isAtEnd)
                continue;
            var (holds, why) = await EvaluateAsync(property);
            if (holds == true)
                Reached.Add(property.Name);
            if (property.Kind == PropertyKind.Always && holds == false)
                Fail(property, why);
            if (property.Kind == PropertyKind.Sometimes ? isAtEnd || holds == true : isAtEnd && holds == true)
                break;
            if (isAtEnd)
                _unsettled[property.Name] = why;
        }

        _unsettled.Remove(property.Name);
    }

    /// <returns>The result, or null if a node did not answer; and the reason in case that it is not true.</returns>
    private async Task<(bool? Holds, string Why)> EvaluateAsync(ProgramProperty property)
    {
        try
        {
            if (!property.TellsValues)
                return (await StartAsync<bool>(property), IsFalse);
            var (holds, values) = await StartAsync<(bool, string?)>(property);
            return (holds, $"{IsFalse}: {OneLine.Of(values ?? "")}");
        }
        catch (Exception problem) when (problem is not ProcessEndedException)
        {
            var why = $"the condition throws {problem.GetType().Name}: {problem.Message}";
            if (!Outages.Explain(problem))
                Fail(property, why);
            return (null, why);
        }
    }

    private Task<T> StartAsync<T>(ProgramProperty property) =>
        Task.Run(() => (Task<T>)client.Invoke(property.Condition)!).WaitAsync(_timeout);

    private void Fail(ProgramProperty property, string why)
    {
        using (HookTable.Leave())
            fail(property.Name, why);
    }
}
