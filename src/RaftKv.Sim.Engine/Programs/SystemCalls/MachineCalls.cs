using System.Buffers.Binary;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using RaftKv.Sim.Runtime;

namespace RaftKv.Sim.Programs;

/// <summary>Answers programs that ask about their machine: its network cards, its disk and its memory.</summary>
internal static unsafe class MachineCalls
{
    public const long MemoryBytes = 8L << 30;
    public const long ProcessBytes = 100L << 20;

    private const long HeapBytes = 20L << 20;
    private const long DiskBytes = 100L << 30;

    /// <summary>Each host has a loopback device and one Ethernet card. The caller frees all as one block.</summary>
    public static int GetNetworkInterfaces(int* cardCount, Card** cards, int* addressCount, CardAddress** addresses)
    {
        const ushort Ethernet = 6, Loopback = 24;
        const long Gigabit = 1_000_000_000;
        const byte Up = 1;
        using var outside = HookTable.Leave();
        var own = Endpoint.AddressOf(ProgramProcess.Current.Host.Node.Index);
        var cardBytes = RuntimeVersion.Of(Environment.Version.Major).CardBytes;
        var block = (byte*)NativeMemory.AllocZeroed((nuint)(2 * (cardBytes + sizeof(CardAddress))));
        *cards = CardAt(0);
        *addresses = (CardAddress*)CardAt(2);
        *cardCount = *addressCount = 2;
        Describe(0, "lo", Loopback, Endpoint.Loopback, 8);
        Describe(1, "eth0", Ethernet, own, 24);
        // Like a container, the card has a private address that ends with its IP address.
        var hardware = new Span<byte>(CardAt(1)->Address, 6);
        (hardware[0], hardware[1]) = (0x02, 0x42);
        BinaryPrimitives.WriteUInt32BigEndian(hardware[2..], own);
        return 0;

        Card* CardAt(int place) => (Card*)(block + (place * cardBytes));

        void Describe(int place, string name, ushort kind, uint ip, byte prefix)
        {
            var card = CardAt(place);
            var address = *addresses + place;
            *card = new Card { Index = place + 1, Speed = Gigabit, Mtu = 1500, Kind = kind, State = Up, Length = 6 };
            Encoding.ASCII.GetBytes(name, new Span<byte>(card->Name, 15));
            *address = new CardAddress { Index = place + 1, Length = 4, Prefix = prefix };
            BinaryPrimitives.WriteUInt32BigEndian(new Span<byte>(address->Bytes, 4), ip);
        }
    }

    /// <summary>The cards of a host never change, so the handler is never called.</summary>
    public static void WatchNetwork(object? handler)
    {
    }

    /// <summary>Fills three numbers: the bytes that are available, that are free, and that the disk has.</summary>
    public static int GetSpaceInfoForMountPoint(byte* path, long* sizes)
    {
        FileState state;
        if (FileStateCalls.Stat(path, &state) < 0)
            return -1;
        using var outside = HookTable.Leave();
        var volume = ProgramProcess.Current.Files.Tree.Volume;
        sizes[0] = sizes[1] = Math.Max(0, Math.Min(DiskBytes, volume.Faults.CapacityBytes) - volume.UsedBytes);
        sizes[2] = DiskBytes;
        return 0;
    }

    public static long TotalMemory(bool collects) => HeapBytes;

    public static long AllocatedBytes(bool isPrecise) => HeapBytes;

    public static int Collections(int generation) => 0;

    public static TimeSpan CollectionPauses() => TimeSpan.Zero;

    public static GCMemoryInfo MemoryInfo(int kind)
    {
        using var outside = HookTable.Leave();
        var data = RuntimeHelpers.GetUninitializedObject(HookTable.CoreType("System.GCMemoryInfoData"));
        Set("_totalAvailableMemoryBytes", MemoryBytes);
        Set("_highMemoryLoadThresholdBytes", MemoryBytes / 10 * 9);
        Set("_memoryLoadBytes", ProcessBytes);
        Set("_heapSizeBytes", HeapBytes);
        Set("_totalCommittedBytes", HeapBytes);
        return Unsafe.As<object, GCMemoryInfo>(ref data);

        void Set(string field, long value) =>
            data.GetType().GetField(field, BindingFlags.Instance | BindingFlags.NonPublic)!.SetValue(data, value);
    }

    /// <summary>The first fields of a network card in <c>libSystem.Native</c>. The others stay 0.</summary>
    internal struct Card
    {
        public fixed byte Name[16];
        public long Speed;
        public int Index;
        public int Mtu;
        public ushort Kind;
        public byte State;
        public byte Length;
        public fixed byte Address[8];
    }

    internal struct CardAddress
    {
        public int Index;
        public fixed byte Bytes[16];
        public byte Length;
        public byte Prefix;
    }
}
