namespace RaftKv.Sim.Programs;

/// <summary>
/// What a thread has done since it last waited. Computing takes no simulated time, so a loop that polls the clock or
/// another thread would never end. Therefore the thread pauses after each batch of such steps.
/// </summary>
/// <remarks>
/// At first, a batch costs about as much as on a real machine, because the loop may do useful work under a deadline.
/// The price then rises slowly, so a loop that waits a hundred times as long needs only ten times the steps.
/// </remarks>
internal sealed class CpuBurst
{
    private const int ReadingsPerBatch = 1000;
    private const long ReadingBatchTicks = 100 * TimeSpan.TicksPerMicrosecond;
    private const int PollsPerBatch = 100_000;
    private const long PollBatchTicks = TimeSpan.TicksPerMillisecond;
    private const int BatchesPerRise = 10;

    /// <summary>A computation may check its token in each round. So polls keep their price for a second.</summary>
    private const int CheapPollBatches = 1000;

    /// <summary>A pause throws when its process has ended. A loop that still goes on catches every exception.</summary>
    private const int MostBatchesAfterEnd = 2;

    private int _batchesAfterEnd;
    private long _readings;
    private long _polls;

    /// <summary>How often the fault <c>threads</c> has stopped the thread.</summary>
    public int Switches { get; set; }

    public void Reset() => (_readings, _polls, Switches) = (0, 0, 0);

    /// <summary>Counts a reading of a clock.</summary>
    public void AddReading()
    {
        if (++_readings % ReadingsPerBatch == 0)
            Pay(_readings / ReadingsPerBatch, ReadingBatchTicks);
    }

    /// <summary>Counts a look at something that another thread may change, such as a cancellation token.</summary>
    public void AddPoll()
    {
        if (++_polls % PollsPerBatch == 0)
            Pay(Math.Max(0, (_polls / PollsPerBatch) - CheapPollBatches), PollBatchTicks);
    }

    private void Pay(long batch, long firstPriceTicks)
    {
        using var outside = HookTable.Leave();
        var process = ProgramProcess.Current;
        if (process.HasEnded && ++_batchesAfterEnd > MostBatchesAfterEnd)
            ProgramProcess.Carriers.Abandon();
        process.Compute(firstPriceTicks * (1 + (batch / BatchesPerRise)));
    }
}
