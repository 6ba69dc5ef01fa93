namespace RaftKv.Sim.Programs;

/// <summary>Answers programs that ask for the time or for random bytes.</summary>
internal static unsafe class ClockCalls
{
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
        var ofFramework = FirstUse.Entropy();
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
        process.Threads.Current.Burst.AddReading();
        return process;
    }
}
