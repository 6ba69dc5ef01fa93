namespace Labs.Simulation;

/// <summary>A call of the student's code. It is put into words only if somebody asks.</summary>
/// <param name="Seed">The seed of the run.</param>
/// <param name="At">The simulated time.</param>
/// <param name="Id">The server.</param>
/// <param name="Action">What the server does, such as "handles".</param>
/// <param name="Subject">The message, command or timer; null: none.</param>
/// <param name="From">The sender of the message; null: none.</param>
internal sealed record Call(ulong Seed, TimeSpan At, int Id, string Action, object? Subject, string? From)
{
    public override string ToString() =>
        $"n{Id} {Action}{(From is null ? "" : $" from {From}:")} {Subject}".TrimEnd();
}

/// <summary>A call that has restored an older snapshot. The service has not reached its former index again.</summary>
/// <param name="Call">The call.</param>
/// <param name="Reached">The index that the service had reached before.</param>
internal sealed record Setback(Call Call, int Reached);

/// <summary>Watches the calls of the student's code. The thread that runs the world calls it.</summary>
internal interface ICallObserver
{
    void Begins(Call call);

    void Ends();
}

/// <summary>Creates the two objects that a student writes.</summary>
internal sealed record Solution(Func<IRaftHost, RaftServer> CreateRaft, Func<IServiceHost, KvService> CreateService);
