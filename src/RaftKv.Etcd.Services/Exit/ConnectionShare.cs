namespace RaftKv.Etcd.Exit;

/// <summary>What one connection holds in an <see cref="ExitQueue"/>, and its calls that wait there.</summary>
internal sealed class ConnectionShare
{
    /// <summary>The number of calls that hold a reservation.</summary>
    public int Holders { get; set; }

    /// <summary>The sum of their <see cref="Reservation.Weight"/>.</summary>
    public long Weight { get; set; }

    /// <summary>The weight when the first waiter last found no room. Only an assertion reads it.</summary>
    public long WeightAtLastTry { get; set; }

    /// <summary>The calls that wait for room, in the order of their arrival.</summary>
    public Queue<ExitWaiter> Waiters { get; } = [];

    /// <summary>When the first of the present waiters came, or the last one was admitted.</summary>
    public long AdmittedAt { get; set; }

    /// <summary>When the client last took a part of a counted response.</summary>
    public long TookAt { get; set; }
}
