using System.Diagnostics.CodeAnalysis;
using System.Linq.Expressions;
using System.Text.Json;
using RaftKv.Classes;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>
/// Runs a replicated class on simulated clusters under random faults. Servers must agree after each call, a state must
/// survive its snapshot, and one instance of the class must explain all answers. Each method returns a new test.
/// </summary>
/// <typeparam name="T">The class.</typeparam>
public sealed class ClassTest<T>
    where T : class, new()
{
    private readonly ClassUnderTest _tested;

    /// <summary>Creates a test without calls.</summary>
    /// <exception cref="NotSupportedException">A host would refuse the class; the message names the member.</exception>
    public ClassTest()
        : this(new ClassUnderTest(typeof(T)))
    {
    }

    private ClassTest(ClassUnderTest tested) => _tested = tested;

    /// <summary>Adds a command or a query that clients call. All calls are equally likely.</summary>
    /// <param name="call">
    /// One call of a public method, such as <c>(shop, draw) => shop.Buy(draw.Choose("item", 5))</c>. Draw from few
    /// values, so that calls meet.
    /// </param>
    /// <exception cref="ArgumentException">The expression has another form.</exception>
    public ClassTest<T> Call(Expression<Action<T, IDecisions>> call)
    {
        ArgumentNullException.ThrowIfNull(call);
        return new(_tested.WithCall(call));
    }

    /// <summary>Adds an invariant, which must hold after each command.</summary>
    /// <param name="name">The name in the message of a failure, such as "no seat is sold twice".</param>
    /// <param name="holds">Gets a copy of the state.</param>
    public ClassTest<T> Always(string name, Func<T, bool> holds)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentNullException.ThrowIfNull(holds);
        return new(_tested with { Invariants = [.. _tested.Invariants, (name, state => holds((T)state))] });
    }

    /// <summary>Accepts an exception that methods throw on purpose. The class must have a version.</summary>
    /// <typeparam name="TException">Its type, or a base of it.</typeparam>
    public ClassTest<T> MayThrow<TException>()
        where TException : Exception => new(_tested with { Exceptions = [.. _tested.Exceptions, typeof(TException)] });

    /// <summary>
    /// Excuses a harmless use of the clock, of chance, of the environment, or of the order of a culture or an immutable
    /// set. It also excuses a command without a <see cref="Call"/>. The servers must still agree.
    /// </summary>
    /// <param name="member">A type or a method, such as <c>Audit</c> or <c>Audit.Write</c>.</param>
    public ClassTest<T> Excuse(string member)
    {
        ArgumentException.ThrowIfNullOrEmpty(member);
        return new(_tested.WithExcuse(member));
    }

    /// <summary>Uses only the drawn arguments. By default, a class with a version also gets awkward ones.</summary>
    public ClassTest<T> WithoutAwkwardArguments() => new(_tested with { DrawsAwkward = false });

    /// <summary>
    /// Chooses where warnings go: a use of time zones, a number that stops the servers, and what a recording leaves
    /// open. By default, they go to the standard error, which a test runner may hide.
    /// </summary>
    /// <param name="report">Gets each warning. Throw in it to fail the test.</param>
    public ClassTest<T> OnWarning(Action<string> report)
    {
        ArgumentNullException.ThrowIfNull(report);
        return new(_tested with { Warn = report });
    }

    /// <summary>
    /// Sets the real CPU time after which a call that has not returned fails the test. The default is five minutes.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The time is not positive.</exception>
    public ClassTest<T> WithCpuLimit(TimeSpan time) =>
        new(_tested with { Watchdog = _tested.Watchdog with { CpuLimit = time } });

    /// <summary>Records commands, results and snapshots of this version, for <see cref="Replay"/>.</summary>
    /// <returns>The text of a file to keep in your repository.</returns>
    /// <exception cref="ClassTestException">A command has refused every call, or would stop a server.</exception>
    public string Record()
    {
        RequireCalls();
        ClassRecording recording;
        try
        {
            recording = Watch("the recording", () => ClassRecording.Of(_tested, new SimWorld(1).Choose));
        }
        catch (InvalidDataException stop)
        {
            throw new ClassTestException(null, stop.Message);
        }

        if (recording.AlwaysRefused() is { } method)
        {
            throw new ClassTestException(
                null, $"{method} has refused every call, so its work is not recorded. Draw arguments that it accepts.");
        }

        recording.Warnings(_tested.Class).ForEach(Warn);
        return recording.ToJson();
    }

    /// <summary>
    /// Tests an upgrade: from each recorded snapshot, this class must give the recorded results and reach the recorded
    /// states. Then its own version must begin with one state, in which the invariants hold.
    /// </summary>
    /// <param name="recording">What <see cref="Record"/> has returned for this version or an earlier one.</param>
    /// <exception cref="ClassTestException">A server with this class could not replace one with the old.</exception>
    /// <exception cref="ArgumentException">The text is no recording.</exception>
    public void Replay(string recording)
    {
        ArgumentNullException.ThrowIfNull(recording);
        string? problem;
        List<string> warnings = [];
        try
        {
            var parsed = ClassRecording.Parse(recording.TrimStart('\uFEFF'));
            problem = Watch("the replay", () => parsed.Replay(_tested));
            if (problem is null)
                warnings = parsed.Warnings(_tested.Class);
        }
        catch (JsonException malformed)
        {
            throw new ArgumentException($"This is not the text of a recording: {malformed.Message}", nameof(recording));
        }
        catch (Exception unfit) when (unfit is IOException or InvalidDataException or NotSupportedException)
        {
            problem = unfit.Message;
        }

        if (problem is not null)
            throw new ClassTestException(null, $"{_tested.Class.Name} does not fit the recording: {problem}");
        warnings.ForEach(Warn);
    }

    /// <summary>Runs seeds one after the other, until one fails.</summary>
    /// <exception cref="ClassTestException">
    /// A seed has failed, the class uses the clock, chance or a culture's order, a command has no call, or a method has
    /// refused every call.
    /// </exception>
    public void Run(ulong firstSeed = 1, ulong lastSeed = 100)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(lastSeed, firstSeed);
        var hasAccepted = new OrderedDictionary<ClassMethod, bool>();
        var isBlamed = false;
        var bloat = new SnapshotBloat();
        var scenario = ScenarioOf(_tested with
        {
            Blamed = () => isBlamed = true,
            Changed = bloat.Check,
            Called = (method, isAccepted) => hasAccepted[method] = isAccepted || hasAccepted.GetValueOrDefault(method),
        });
        if (_tested.DrawsAwkward)
        {
            var numbers = new ExtremeNumbers(_tested, new SimWorld(1).Choose);
            foreach (var warning in Watch("the trial of extreme numbers", numbers.FindStops))
                Warn(warning);
        }

        using var escapes = new EscapeDetector();
        for (var done = 0UL; done <= lastSeed - firstSeed; done++)
        {
            var result = RunSeed(scenario.ScheduleOf(firstSeed + done), escapes);
            if (result.Verdict == SeedVerdict.Passed)
                continue;
            var remark = isBlamed ? "" : $"\n{Suspicion()}";
            throw new ClassTestException(result.Seed, $"seed {result.Seed} failed: {result.Violation}{remark}");
        }

        foreach (var scan in _tested.AllScans)
        {
            var mistake = ClassMistakes.OfMachine(scan) ?? ClassMistakes.OfProcess(scan)
                ?? ClassMistakes.OfCulture(scan) ?? (_tested.MayChangeState(scan) ? ClassMistakes.OfOrder(scan) : null);
            if (mistake is var (property, advice))
                throw new ClassTestException(null, $"{property}: no seed shows a difference, but {advice}");
        }

        if (_tested.Calls.FirstOrDefault(call => !hasAccepted.ContainsKey(call.Method)).Method is { } uncalled)
            throw new ClassTestException(null, $"{uncalled} was never called: no call has returned what it draws.");
        if (hasAccepted.FirstOrDefault(method => !method.Value).Key is { } untested)
        {
            throw new ClassTestException(
                null, $"{untested} has refused every call, so its work is not tested. Draw arguments that it accepts.");
        }

        if (_tested.UncalledCommands.ToArray() is [var first, ..] commands)
        {
            throw new ClassTestException(
                null,
                $"The test never runs {string.Join(", ", commands.AsEnumerable())}. Give each command a "
                + $"{nameof(Call)}, or leave it out with {nameof(Excuse)}(\"{first}\").");
        }

        foreach (var warning in _tested.AllScans.SelectMany(ClassMistakes.WarningsOf))
            Warn(warning);
        if (bloat.Warning is not null)
            Warn(bloat.Warning);
    }

    /// <inheritdoc cref="Sim.Scenario.RunCommandLine"/>
    public int RunCommandLine(string[] arguments, TextWriter? output = null, TextWriter? error = null) =>
        ScenarioOf(_tested).RunCommandLine(arguments, output, error);

    private static SeedResult RunSeed(Schedule schedule, EscapeDetector escapes)
    {
        try
        {
            return schedule.Run(escapes: escapes);
        }
        catch (StuckException stuck)
        {
            var advice = stuck.Place.Event is { } number
                ? $"\nTo stop just before it, give {nameof(RunCommandLine)}: debug {schedule.Seed} --event {number}"
                : "";
            throw new ClassTestException(schedule.Seed, stuck.Message + advice);
        }
    }

    /// <summary>Runs the class outside of a seed. All of that counts as one call.</summary>
    private TResult Watch<TResult>(string name, Func<TResult> code)
    {
        TResult result = default!;
        var place = new RunPlace(Progress: 0, $"the code of {_tested.Class.Name}");
        try
        {
            _tested.Watchdog.Run(name, () => place, () => result = code());
            return result;
        }
        catch (StuckException stuck)
        {
            throw new ClassTestException(null, stuck.Message);
        }
    }

    private ClusterScenario ScenarioOf(ClassUnderTest tested)
    {
        RequireCalls();
        return new ClusterScenario(tested);
    }

    /// <summary>The servers of a seed share static fields, so they agree, and only the model differs.</summary>
    private string Suspicion() =>
        _tested.AllScans.SelectMany(scan => scan.StaticFields).FirstOrDefault(one => !one.IsInitOnly) is { } shared
            ? $"The class uses the static field {shared.Name}, which no snapshot has. If it is state, remove 'static'."
            : $"No check of {_tested.Class.Name} has failed: this may be a fault of RaftKv.";

    [SuppressMessage("ApiDesign", "RS0030", Justification = "No simulated world runs.")]
    private void Warn(string warning)
    {
        if (_tested.Warn is { } report)
            report(warning);
        else
            Console.Error.WriteLine($"warning: {warning}");
    }

    private void RequireCalls()
    {
        if (_tested.Calls.Count == 0)
            throw new InvalidOperationException($"The test has no calls. Add one with {nameof(Call)}.");
    }
}

/// <summary>A <see cref="ClassTest{T}"/> has failed.</summary>
/// <param name="seed">The seed that failed, if one did.</param>
/// <param name="message">The violated property, the call after which it was violated, and the likely cause.</param>
public sealed class ClassTestException(ulong? seed, string message) : Exception(message)
{
    /// <summary>The seed; null if no single seed shows the mistake.</summary>
    public ulong? Seed { get; } = seed;
}
