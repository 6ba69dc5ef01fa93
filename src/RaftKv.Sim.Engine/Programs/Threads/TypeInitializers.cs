using System.Diagnostics;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Runs the static constructors of a process by the runtime's rules. Each runs once, and a failure lasts. Other threads
/// wait for it, unless that would close a cycle of initializers: then they see the fields as they are.
/// </summary>
/// <remarks>
/// Code comes here only if the table lacks its type's fields. So the fields of an unfinished type stand in the table
/// exactly while the initializing thread runs.
/// </remarks>
/// <param name="process">The process.</param>
/// <param name="table">Its table of static fields.</param>
[StackTraceHidden]
internal sealed class TypeInitializers(ProgramProcess process, object?[] table)
{
    [ThreadStatic]
    private static int _depth;

    private readonly Dictionary<int, Initializer> _running = [];
    private readonly Dictionary<int, TypeInitializationException> _failures = [];

    /// <summary>True while the current thread runs static constructors of a program.</summary>
    public static bool IsInitializing => _depth > 0;

    /// <summary>Returns the object with the fields of a type, after its static constructor.</summary>
    /// <param name="fields">A new such object.</param>
    /// <param name="place">The type's place in the table.</param>
    /// <param name="code">The address of the static constructor.</param>
    /// <param name="type">The name of the type.</param>
    public object Run(object fields, int place, nint code, string type)
    {
        // The simulator calls a program's code, too, such as the message of an exception. It cannot wait.
        var thread = HookTable.IsInside ? process.Threads.Current : null;
        if (_running.TryGetValue(place, out var running) && thread is not null)
            Await(running, thread);
        if (_failures.TryGetValue(place, out var failure))
            throw failure;
        if (running is not null)
            return running.Fields;
        if (thread is not null)
            _running.Add(place, new Initializer(type, fields, thread));
        table[place] = fields;
        Execute(place, code, type);
        return fields;
    }

    /// <summary>Hides the unfinished types of the current thread when it blocks, or shows them again.</summary>
    public void SetVisible(ProgramThread thread, bool isVisible)
    {
        if (!IsInitializing)
            return;
        foreach (var (place, initializer) in _running)
        {
            if (initializer.Owner == thread)
                table[place] = isVisible ? initializer.Fields : null;
        }
    }

    private unsafe void Execute(int place, nint code, string type)
    {
        _depth++;
        try
        {
            ((delegate*<void>)code)();
        }
        catch (Exception cause)
        {
            table[place] = null;
            var failure = new TypeInitializationException(type, cause);
            if (_running.ContainsKey(place) && !process.HasEnded)
                _failures.Add(place, failure);
            throw failure;
        }
        finally
        {
            _depth--;
            if (_running.Remove(place, out var ended))
                ended.Waiters.ForEach(waiter => waiter.Wake());
        }
    }

    private void Await(Initializer initializer, ProgramThread thread)
    {
        for (var next = initializer; next is not null; next = AwaitedBy(next.Owner))
        {
            if (next.Owner == thread)
                return;
        }

        using var outside = HookTable.Leave();
        var waiter = new Waiter(process, WaitReason.Initializer) { Subject = initializer };
        initializer.Waiters.Add(waiter);
        waiter.Wait(-1);
    }

    private static Initializer? AwaitedBy(ProgramThread thread) =>
        thread.Waiter is { IsOver: false, Subject: Initializer awaited } ? awaited : null;

    /// <summary>A static constructor that has begun.</summary>
    internal sealed record Initializer(string Type, object Fields, ProgramThread Owner)
    {
        public List<Waiter> Waiters { get; } = [];
    }
}
