namespace RaftKv.Sim.Programs;

/// <summary>Answers programs that ask for the time or for random bytes.</summary>
internal static unsafe class ClockCalls
{
    /// <summary>
    /// The number of readings that take no time, unless <see cref="Behaviours.ChargesBursts"/>. Each further reading
    /// lets a little time pass, so that a loop that waits for the clock ends.
    /// </summary>
    private const int FreeReadings = 200;

    public static long GetSystemTimeAsTicks()
    {
        var process = Reader();
        return process.Clock.GetUtcNow().Ticks - DateTime.UnixEpoch.Ticks;
    }

    public static long GetTimestamp() => Reader().Clock.GetTimestamp() * 100;

    public static long GetLowResolutionTimestamp() => Reader().Clock.GetTimestamp() / TimeSpan.TicksPerMillisecond;

    /// <summary>The framework asks only once, so all hosts have started with the world.</summary>
    public static long GetBootTimeTicks() => ProgramProcess.Current.Clock.Epoch.UtcTicks;

    public static void GetNonCryptographicallySecureRandomBytes(byte* buffer, int length)
    {
        var ofFramework = Behaviours.Current.IsolatesFramework ? FirstUse.Entropy() : null;
        var entropy = ofFramework ?? ProgramProcess.Current.Entropy;
        for (var i = 0; i < length; i += sizeof(ulong))
        {
            var bits = entropy.Bits("random bytes");
            var count = Math.Min(sizeof(ulong), length - i);
            new ReadOnlySpan<byte>(&bits, count).CopyTo(new Span<byte>(buffer + i, count));
        }

        if (ofFramework is null && RunValues.AreRecorded)
            RunValues.RecordWithCallers(
                ProgramProcess.Current, $"draws the bytes {Convert.ToHexString(new Span<byte>(buffer, length))}");
    }

    public static int GetCryptographicallySecureRandomBytes(byte* buffer, int length)
    {
        GetNonCryptographicallySecureRandomBytes(buffer, length);
        return 0;
    }

    public static int CryptoNative_GetRandomBytes(byte* buffer, int length)
    {
        GetNonCryptographicallySecureRandomBytes(buffer, length);
        return 1;
    }

    private static ProgramProcess Reader()
    {
        var process = ProgramProcess.Current;
        if (Behaviours.Current.ChargesBursts)
            process.Threads.Current.Burst.AddReading();
        else if (++process.ClockReadings > FreeReadings)
            LetTimePass(process);
        return process;
    }

    private static void LetTimePass(ProgramProcess process)
    {
        using var outside = HookTable.Leave();
        // Twice as long each time, so that a loop that waits for a second does not take a million steps.
        var readings = process.ClockReadings;
        process.Sleep(10L << Math.Min(10, (readings - FreeReadings) / 8));
        process.ClockReadings = readings;
    }
}
